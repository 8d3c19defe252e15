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
	// copyWindow tells a person's upload from the bot's own writes: a file that changes within this time of a code file
	// counts as copied to the machine along with that code.
	copyWindow = 2 * time.Second
	// ProvenFile is a file in the node's data directory. It lists the state files that the program is known to write.
	ProvenFile = "state-files.json"
	// maxLogged bounds the log of a bot that keeps making new files.
	maxLogged = 1000
)

// look examines the folders in which the worker runs or has run. It returns their state files, which are the files that
// the bot writes and that nothing replicates. If the worker runs from the node's own folder and not from a release (a
// deployed version of its code), look also returns a hash of that code.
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
			if r.dir != f.dir { // a link has been pointed at other code since the copy started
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

// leftBehind returns the state files in the folders of releases that have served earlier, as before the node's restart
// or before a rollback. It leaves out the folder except, which the caller has examined.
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

// logNew logs the full path of each state file once. The replicated state has only the relative paths.
func (s *Survey) logNew(dir string, files []string) {
	for _, name := range files[:min(len(files), fsm.MaxStateFiles)] {
		if path := filepath.Join(dir, name); !s.logged[path] && len(s.logged) < maxLogged {
			s.logged[path] = true
			s.o.Logger.Info("the bot has written a file outside of --files, which only this node has",
				zap.String("code", "state_file_found"), zap.String("path", path))
		}
	}
}

// inRelease returns the state files in a release's folder. Only the program writes there, so every file counts that is
// newer than the install. stateFile is a file that the add-on has reported, or "".
func (s *Survey) inRelease(r *run, stateFile string) []string {
	installed, err := s.o.InstalledAt(r.dir)
	if err != nil {
		installed = r.started
	}
	f := s.list(r.dir)
	seen := slices.DeleteFunc(f.seenWriting(r, stateFile), func(name string) bool {
		// A file that is open for writing may be unchanged: SQLite opens a database so even to look something up.
		info := f.stateFile(name)
		return info == nil || info.Size() == 0 || !info.ModTime().After(installed)
	})
	return f.stateFiles(append(seen, f.changedSince(installed)...))
}

// writtenBy returns the files that a running copy has surely written, and those that it has likely written. It is for
// the node's own folder, where a changed file may also be the work of a person.
func (f *folder) writtenBy(r *run, stateFile string) (sure, likely []string) {
	sure = f.seenWriting(r, stateFile)
	changed := f.changedSince(r.started)
	if len(changed) == 0 {
		return sure, nil
	}
	uploads := f.codeArrivals(r.started)
	for _, name := range changed {
		arrived := changeTime(f.files[name])
		i, _ := slices.BinarySearchFunc(uploads, arrived.Add(-copyWindow), time.Time.Compare)
		cameWithCode := i < len(uploads) && uploads[i].Before(arrived.Add(copyWindow))
		if cameWithCode {
			continue
		}
		switch {
		case database.MatchString(name):
			sure = append(sure, name)
		case !configuration.MatchString(name):
			likely = append(likely, name)
		}
	}
	return sure, likely
}

// seenWriting returns the files in the folder that the copy has open for writing, and stateFile, which its add-on has
// reported.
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

// changedSince returns the files that were written after a time. It leaves out empty files, and what a build may have
// written at the program's start.
func (f *folder) changedSince(since time.Time) (names []string) {
	for name, info := range f.files {
		// Both times have to be later, since a file from an archive may have any modification time.
		written := info.ModTime().After(since) && changeTime(info).After(since)
		if !written || info.Size() == 0 {
			continue
		}
		isBuildOutput := builtDir.MatchString(name) && !database.MatchString(name)
		if !isBuildOutput {
			names = append(names, name)
		}
	}
	return names
}

// codeArrivals returns the times after since at which code files were copied to the folder, in order.
func (f *folder) codeArrivals(since time.Time) (times []time.Time) {
	for name, info := range f.files {
		if at := changeTime(info); at.After(since) && isCode(name) && !builtDir.MatchString(name) {
			times = append(times, at)
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	return times
}

// stateFiles returns those of the names that may be state, sorted. A database's journal is replaced by the database.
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

// proven are the files in the node's own folder that are surely state. The list is saved in ProvenFile, so that it
// outlasts the node's process: a node is restarted to get --accept-deploys, and the first deploy may come before the
// bot writes those files again.
type proven struct {
	dataDir string
	files   []string
}

func (p *proven) load(dataDir string) {
	p.dataDir = dataDir
	if raw, err := os.ReadFile(filepath.Join(dataDir, ProvenFile)); err == nil && dataDir != "" {
		_ = json.Unmarshal(raw, &p.files) // at worst the files have to be found again
	}
}

// add adds files to the list, drops those that are gone or replicated by now, and returns the whole list.
func (p *proven) add(f *folder, names []string) []string {
	files := f.stateFiles(slices.Concat(p.files, names))
	files = files[:min(len(files), fsm.MaxStateFiles)]
	if !slices.Equal(files, p.files) && p.dataDir != "" {
		raw, _ := json.Marshal(files)
		_ = durable.WriteFile(p.dataDir, ProvenFile, raw) // at worst the files have to be found again
	}
	p.files = files
	return files
}
