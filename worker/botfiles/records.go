package botfiles

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/botnode/botnode/internal/storage/durable"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// The records that this package keeps on the disk.
const (
	// These two are beside the folder with a release's files.
	contentsFile = "contents.json" // see contents
	visitFile    = "moved.json"    // see visit

	// These two are in the store.
	writtenFile  = "written.json" // see written
	comparedFile = "compared"     // an empty file; see findLocalChanges
)

// contents lists what belongs to a release: the files and folders that its install has left, by their names. The
// insides of dependencies aren't listed.
type contents map[string]installed

// installed describes a file or a folder as the install has left it.
type installed struct {
	Modified int64  `json:"modified,omitempty"` // in Unix nanoseconds
	Sum      string `json:"sum,omitempty"`      // of the deployed version; "" if the install has made the file
}

// RecordContents notes what belongs to a release, at the end of its install into dir. deployed are the files that
// `botnode deploy` has sent.
func RecordContents(dir string, deployed fileset.Set) error {
	return recordContents(dir, deployed, func(fs.FileInfo) bool { return true })
}

func recordContents(dir string, deployed fileset.Set, isInstalled func(fs.FileInfo) bool) error {
	c := contents{}
	err := walk(dir, "", func(name string, info fs.FileInfo) error {
		if isInstalled(info) {
			entry := installed{Modified: info.ModTime().UnixNano()}
			if file := deployed.Get(name); file != nil && !info.IsDir() {
				entry.Sum = file.Sum().String()
			}
			c[name] = entry
			for above := path.Dir(name); above != "." && !c.has(above); above = path.Dir(above) {
				c[above] = installed{}
			}
		}
		return skipDependencies(name, info)
	})
	if err != nil {
		return err
	}
	return save(filepath.Dir(dir), contentsFile, c)
}

func (c contents) has(name string) bool {
	_, ok := c[name]
	return ok
}

// isUnchanged reports whether the file at a location is still as the install has left it. A database has also changed
// if only its journal has something.
func (c contents) isUnchanged(name, at string, info fs.FileInfo) bool {
	was, ok := c[name]
	return ok && !hasFilledJournal(at) && was.matches(at, info)
}

// matches reports whether the file at a location has the installed contents.
func (was installed) matches(at string, info fs.FileInfo) bool {
	modified := info.ModTime().UnixNano()
	// A power failure soon after the install may leave a file empty, with an earlier time.
	wasNeverSaved := info.Size() == 0 && modified < was.Modified
	if modified == was.Modified || wasNeverSaved {
		return true
	}
	return was.Sum != "" && sumOf(at) == was.Sum
}

// skipDependencies makes a walk pass over the inside of a folder such as node_modules.
func skipDependencies(name string, info fs.FileInfo) error {
	if info.IsDir() && filekind.IsFolder(path.Base(name), filekind.Dependency) {
		return fs.SkipDir
	}
	return nil
}

// visit records that a release's folder may have files of the bot. It is saved before the first file is put there, and
// removed when the last one is back in the home. While it exists, the release's folder is never deleted.
type visit struct {
	dir      string // the folder with the release's files
	contents contents

	// Began tells what the program has written from what it was given.
	Began time.Time `json:"began"`
	// Home is where the home was, and so where the release's links lead.
	Home string `json:"home,omitempty"`
	// RanAtHomeSince says that version 0.2b has left the files here, and that the bot went on in the home.
	RanAtHomeSince bool `json:"ran_at_home_since,omitempty"`
	// KeepsLinks says that the visit lasts until the bot starts elsewhere, with links to all that has gone home. The
	// node may go back to version 0.2b, which looks for the bot's files only in the release.
	KeepsLinks bool `json:"keeps_links,omitempty"`
	// Exclusive says that no other copy has run meanwhile.
	Exclusive bool `json:"exclusive,omitempty"`
	// Moved are the files and folders that were moved into the release, and Linked those that it has links to.
	Moved  []string `json:"moved,omitempty"`
	Linked []string `json:"linked,omitempty"`
	// LinkedIn are the folders in which the home may have links to new files, besides the top and the folders of Moved.
	LinkedIn []string `json:"linked_in,omitempty"`
	// Replicated are the paths that the cluster replicates. Those that aren't in Moved are left to worker/files.
	Replicated []string `json:"replicated,omitempty"`
}

// loadVisit reads a release's contents, and the record of its visit if it has one.
func loadVisit(dir string) (*visit, error) {
	v := &visit{dir: dir}
	if err := load(filepath.Dir(dir), contentsFile, &v.contents); err != nil {
		return nil, err
	}
	return v, unlessMissing(load(filepath.Dir(dir), visitFile, v))
}

func (v *visit) save() error { return save(filepath.Dir(v.dir), visitFile, v) }

// HoldsFiles reports whether the release that is installed in dir may have files of the bot.
func HoldsFiles(dir string) bool { return exists(filepath.Join(filepath.Dir(dir), visitFile)) }

// visits returns the releases that may have files of the bot, in the order in which the bot has started in them.
func (m *Mover) visits() (all []*visit, err error) {
	folders, err := os.ReadDir(m.store)
	for _, folder := range folders {
		dir := filepath.Join(m.store, folder.Name(), "app")
		if !HoldsFiles(dir) {
			continue
		}
		v, err := loadVisit(dir)
		if isMissing(err) { // a crash has interrupted Adopt
			continue
		}
		if err != nil {
			return nil, err
		}
		all = append(all, v)
	}
	slices.SortFunc(all, func(a, b *visit) int { return a.Began.Compare(b.Began) })
	return all, unlessMissing(err)
}

// written lists the files and folders in the home that are known to be the bot's, by their names. They go into each
// release, even if they are code, or if the release has a version of its own. The value is the hash of the version that
// the last release had, or "".
type written map[string]string

func (m *Mover) loadWritten() (written, error) {
	w := written{}
	return w, unlessMissing(load(m.store, writtenFile, &w))
}

// covers reports whether a name, or a folder above it, is in the list.
func (w written) covers(name string) bool {
	for ; name != "."; name = path.Dir(name) {
		if _, ok := w[name]; ok {
			return true
		}
	}
	return false
}

// listOf returns a list of names in which covers is quick, however many there are.
func listOf(names []string) written {
	w := make(written, len(names))
	for _, name := range names {
		w[name] = ""
	}
	return w
}

func load(dir, name string, record any) error {
	at := filepath.Join(dir, name)
	raw, err := os.ReadFile(at)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(raw, record); err != nil {
		return fmt.Errorf("%s is damaged: %w", at, err)
	}
	return nil
}

func save(dir, name string, record any) error {
	raw, err := json.Marshal(record)
	if err != nil {
		return err
	}
	return durable.WriteFile(dir, name, raw)
}
