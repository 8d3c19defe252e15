package survey

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/durable"
	"github.com/botnode/botnode/internal/pack"
)

const (
	// copyWindow is how close to a change of the code a file has to arrive to count as copied with it.
	copyWindow = 2 * time.Second
	// ProvenFile in the data directory names the state files that the program is known to write.
	ProvenFile = "state-files.json"
	// maxLogged bounds the log of a bot that keeps making new files.
	maxLogged = 1000
)

func (s *Survey) look(now situation) (found fsm.Folder) {
	r, ran := s.lastRun(now.release)
	switch {
	case now.release != 0 && ran:
		found.StateFiles = s.inRelease(&r, now.stateFile)
		s.logNew(r.dir, found.StateFiles)
	case now.release == 0 && !s.o.Settings.NeedsRelease:
		f := s.list(resolve(s.o.Home))
		found.Code = s.hashes.of(f)
		var sure, likely []string
		if ran && !r.ended {
			if r.dir != f.dir { // a link has been pointed at other code
				f = s.list(r.dir)
			}
			sure, likely = f.writtenBy(&r, now.stateFile)
		}
		found.StateFiles = f.stateFiles(slices.Concat(s.proven.add(f, sure), likely))
		s.logNew(f.dir, found.StateFiles)
	}
	found.StateFiles = append(found.StateFiles, s.leftBehind(r.dir)...)
	slices.Sort(found.StateFiles)
	found.StateFiles = slices.Compact(found.StateFiles)
	return found
}

// leftBehind returns what was written in releases before the node's restart, or before a rollback.
func (s *Survey) leftBehind(except string) (all []string) {
	for _, dir := range s.o.Served() {
		if installed, err := s.o.InstalledAt(dir); err == nil && dir != except {
			f := s.list(dir)
			files := f.stateFiles(f.changedSince(installed))
			s.logNew(dir, files)
			all = append(all, files...)
		}
	}
	return all
}

// logNew says where the files are, since the state has only their names.
func (s *Survey) logNew(dir string, files []string) {
	for _, name := range files[:min(len(files), fsm.MaxStateFiles)] {
		if path := filepath.Join(dir, name); !s.logged[path] && len(s.logged) < maxLogged {
			s.logged[path] = true
			s.o.Logger.Info("the bot has written a file outside of --files, which only this node has",
				zap.String("code", "state_file_found"), zap.String("path", path))
		}
	}
}

// inRelease takes all that is newer than the install, since only the program writes there.
func (s *Survey) inRelease(r *run, stateFile string) []string {
	installed, err := s.o.InstalledAt(r.dir)
	if err != nil {
		installed = r.started
	}
	f := s.list(r.dir)
	seen := slices.DeleteFunc(f.seenWriting(r, stateFile), func(name string) bool {
		info := f.stateFile(name) // SQLite opens a database for writing even to look something up
		return info == nil || info.Size() == 0 || !info.ModTime().After(installed)
	})
	return f.stateFiles(append(seen, f.changedSince(installed)...))
}

// writtenBy is for a folder in which people write too.
func (f *folder) writtenBy(r *run, stateFile string) (sure, likely []string) {
	sure = f.seenWriting(r, stateFile)
	changed := f.changedSince(r.started)
	if len(changed) == 0 {
		return sure, nil
	}
	copies := f.codeArrivals(r.started)
	for _, name := range changed {
		arrived := changeTime(f.files[name])
		i, _ := slices.BinarySearchFunc(copies, arrived.Add(-copyWindow), time.Time.Compare)
		switch {
		case i < len(copies) && copies[i].Before(arrived.Add(copyWindow)):
		case database.MatchString(name):
			sure = append(sure, name)
		case !configuration.MatchString(name):
			likely = append(likely, name)
		}
	}
	return sure, likely
}

// seenWriting returns the files that the copy's descriptors and its add-on name.
func (f *folder) seenWriting(r *run, stateFile string) (names []string) {
	paths := r.openForWriting()
	if stateFile != "" {
		paths = append(paths, stateFile)
	}
	for _, path := range paths {
		if name, ok := f.relative(path); ok {
			names = append(names, name)
		}
	}
	return names
}

// changedSince leaves out empty files, and what a build at the start may have written.
func (f *folder) changedSince(since time.Time) (names []string) {
	for name, info := range f.files {
		written := info.ModTime().After(since) && changeTime(info).After(since) // an archive may bring any time
		if written && info.Size() > 0 && (!builtDir.MatchString(name) || database.MatchString(name)) {
			names = append(names, name)
		}
	}
	return names
}

// codeArrivals returns when code was copied here, in order.
func (f *folder) codeArrivals(since time.Time) (times []time.Time) {
	for name, info := range f.files {
		if at := changeTime(info); at.After(since) && isCode(name) && !builtDir.MatchString(name) {
			times = append(times, at)
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	return times
}

// stateFiles returns those of the names that may be state, sorted, and a database in place of its journals.
func (f *folder) stateFiles(names []string) (files []string) {
	for _, name := range names {
		name = strings.TrimSuffix(strings.TrimSuffix(name, "-wal"), "-journal")
		if info := f.stateFile(name); info != nil && !pack.IsCredential(filepath.Join(f.dir, name), info) {
			files = append(files, name)
		}
	}
	slices.Sort(files)
	return slices.Compact(files)
}

// proven are the home's files that are surely state. They outlast the node's process: it is restarted to get
// --accept-deploys, and the first deploy may come before the bot writes again.
type proven struct {
	dataDir string
	files   []string
}

func (p *proven) load(dataDir string) {
	p.dataDir = dataDir
	if raw, err := os.ReadFile(filepath.Join(dataDir, ProvenFile)); err == nil && dataDir != "" {
		_ = json.Unmarshal(raw, &p.files) // at worst they are found again
	}
}

// add also forgets files that are gone or replicated, and returns all.
func (p *proven) add(f *folder, names []string) []string {
	files := f.stateFiles(slices.Concat(p.files, names))
	files = files[:min(len(files), fsm.MaxStateFiles)]
	if !slices.Equal(files, p.files) && p.dataDir != "" {
		raw, _ := json.Marshal(files)
		_ = durable.WriteFile(p.dataDir, ProvenFile, raw) // as above
	}
	p.files = files
	return files
}
