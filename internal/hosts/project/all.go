package project

import (
	"cmp"
	"iter"
	"os"
	"path/filepath"
	"strings"
)

// OfAllProjects yields the secrets of each project of the user's that can be read, with the project's id.
func (s *Secrets) OfAllProjects() iter.Seq2[string, *Secrets] {
	return func(yield func(string, *Secrets) bool) {
		all := filepath.Dir(s.Dir)
		config := func(string) (string, bool) { return filepath.Dir(all), true }
		entries, _ := os.ReadDir(all) // there may be no project yet
		for _, entry := range entries {
			f := File{ID: entry.Name()}
			other, err := f.Secrets(config)
			if err == nil && validID.MatchString(f.ID) && !yield(f.ID, other) {
				return
			}
		}
	}
}

// SetUp returns the secrets of the user's projects that have hosts.
func (s *Secrets) SetUp() (all []*Secrets) {
	for _, each := range s.OfAllProjects() {
		if len(each.Hosts) > 0 {
			all = append(all, each)
		}
	}
	return all
}

// Describe tells a project's bot from the user's others.
func (s *Secrets) Describe() string {
	if s.Folder == "" { // an earlier version has set it up
		return cmp.Or(s.BotName, "the one") + " on " + strings.Join(s.Hosts, ", ")
	}
	return cmp.Or(s.BotName, "the one") + ", set up from " + s.Folder
}
