package survey

import (
	"encoding/json"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/storage/durable"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/pack"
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
func (s *Survey) look(now situation, written []string) (found fsm.Folder) {
	s.looking.Lock()
	defer s.looking.Unlock()
	if now.release == 0 && !s.o.Settings.NeedsRelease {
		f := s.list(resolve(s.o.Home))
		found.Code = s.hashes.of(f)
		var sure, likely []string
		if r, runs := s.runAtHome(); runs {
			if r.dir != f.dir { // a link has been pointed at other code since the copy started
				f = s.list(r.dir)
			}
			sure, likely = f.writtenBy(&r, now.stateFile)
		}
		found.StateFiles = f.stateFiles(slices.Concat(s.proven.add(f, sure), likely))
		s.logNew(f.dir, found.StateFiles)
	}
	written = s.stateAmong(slices.Concat(written, filesAt(s.o.Home, s.awaited())))
	s.written = slices.Compact(slices.Sorted(slices.Values(slices.Concat(found.StateFiles, written))))
	found.StateFiles = append(found.StateFiles, s.withNewFolders(now.release, written)...)
	if now.release != 0 && s.hasOwnDotEnv() {
		found.StateFiles = append(found.StateFiles, fsm.DotEnv)
	}
	slices.Sort(found.StateFiles)
	found.StateFiles = summarize(slices.Compact(found.StateFiles), fsm.MaxStateFiles)
	return found
}

// hasOwnDotEnv reports whether the node's working directory has a .env that isn't replicated. The bot doesn't write
// that file, but a node without it would run the bot without its settings, often with no error.
func (s *Survey) hasOwnDotEnv() bool {
	_, err := os.Stat(filepath.Join(s.o.Home, fsm.DotEnv))
	return err == nil && !fileset.Covers(s.settled(), fsm.DotEnv)
}

// filesAt returns the regular files at and below some paths of a folder, up to maxEntries. A path may be a link.
func filesAt(dir string, paths []string) (names []string) {
	for _, top := range paths {
		_ = fs.WalkDir(os.DirFS(dir), top, func(name string, e fs.DirEntry, err error) error { // it returns no error
			if len(names) >= maxEntries {
				return fs.SkipAll
			}
			if err == nil && e.Type().IsRegular() {
				names = append(names, name)
			}
			return nil
		})
	}
	return names
}

// stateAmong returns the state files among some that the bot has written.
func (s *Survey) stateAmong(written []string) (names []string) {
	settled := s.settled()
	for _, name := range written {
		name = withoutJournalSuffix(name)
		if isUnreplicatedState(name, settled) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	s.logNew(resolve(s.o.Home), names)
	return names
}

// withNewFolders replaces each of the names that is in a folder which the current release doesn't have by that folder,
// since the bot will write more there.
func (s *Survey) withNewFolders(current uint64, names []string) []string {
	if len(names) == 0 || current == 0 {
		return names
	}
	deployed := s.foldersOf(current)
	isOfRelease := func(dir string) bool { return deployed[dir] || filekind.IsFolder(dir, filekind.BuildFolder) }
	for i, name := range names {
		for dir := path.Dir(name); dir != "." && !isOfRelease(dir); dir = path.Dir(dir) {
			names[i] = dir
		}
	}
	return names
}

// foldersOf returns the folders in which a release has a file, other than one that only keeps an empty folder in git.
func (s *Survey) foldersOf(number uint64) map[string]bool {
	var release fsm.Release
	s.o.Cluster.View(func(state *fsm.State) {
		if b := state.Bot(s.o.Settings.Bot); b != nil {
			release, _ = b.Releases.Get(number)
		}
	})
	folders := map[string]bool{"lib": release.Build != ""} // a build may write there, as it may to dist
	for file := range release.Set.All() {
		if file.Kind == fileset.Folder || filekind.Is(file.Path, filekind.Placeholder) {
			continue
		}
		for dir := path.Dir(file.Path); dir != "."; dir = path.Dir(dir) {
			folders[dir] = true
		}
	}
	return folders
}

// summarize shortens a sorted list of files to at most the given length, without hiding any of them where that is
// possible. It names a folder in the place of its files, beginning with the folder that has most.
func summarize(names []string, most int) []string {
	for rounds := 0; len(names) > most; rounds++ {
		counts := make(map[string]int) // how many of the names are at any depth below each folder
		for _, name := range names {
			for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
				counts[dir]++
			}
		}
		fullest := "" // of equally full folders the deepest, whose name is the last in order
		for _, dir := range slices.Sorted(maps.Keys(counts)) {
			if counts[dir] >= counts[fullest] {
				fullest = dir
			}
		}
		if counts[fullest] < 2 || rounds == most {
			return names[:most]
		}
		isInside := func(name string) bool { return fileset.Within(name, fullest) }
		shorter := append(slices.DeleteFunc(names, isInside), fullest)
		slices.Sort(shorter)
		names = shorter
	}
	return names
}

// withoutJournalSuffix returns the name of a database for that of its journal, and any other name as it is.
func withoutJournalSuffix(name string) string {
	return strings.TrimSuffix(strings.TrimSuffix(name, "-wal"), "-journal")
}

// logNew logs the full path of each state file once. The replicated state has only the relative paths.
func (s *Survey) logNew(dir string, files []string) {
	for _, name := range files[:min(len(files), fsm.MaxStateFiles)] {
		if full := filepath.Join(dir, name); !s.logged[full] && len(s.logged) < maxLogged {
			s.logged[full] = true
			s.o.Logger.Info("the bot has written a file outside of the replicated paths",
				zap.String("code", "state_file_found"), zap.String("path", full))
		}
	}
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
		switch kind := filekind.Of(name); {
		case kind.Is(filekind.Database | filekind.Journal):
			sure = append(sure, name)
		case !kind.Is(filekind.HandEdited):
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
		kind := filekind.Of(name)
		mayBeBuilt := kind.Is(filekind.BuildFolder) && !kind.Is(filekind.Database|filekind.Journal)
		if !mayBeBuilt {
			names = append(names, name)
		}
	}
	return names
}

// codeArrivals returns the times after since at which code files were copied to the folder, in order.
func (f *folder) codeArrivals(since time.Time) (times []time.Time) {
	for name, info := range f.files {
		if at := changeTime(info); at.After(since) && isCode(name) && !filekind.Is(name, filekind.BuildFolder) {
			times = append(times, at)
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	return times
}

// stateFiles returns those of the names that may be state, sorted. A database's journal is replaced by the database.
func (f *folder) stateFiles(names []string) (files []string) {
	for _, name := range names {
		name = withoutJournalSuffix(name)
		if info := f.stateFile(name); info != nil && !pack.IsCredential(filepath.Join(f.dir, name), info) {
			files = append(files, name)
		}
	}
	slices.Sort(files)
	return slices.Compact(files)
}

// proven are the files in the node's own folder that are surely state. The list is saved in ProvenFile, so that it
// outlasts the node's process: a node is restarted to get --accept-deploys, and the first deploy may come before the
// bot writes those files again. That deploy must not replace them.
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
	p.set(f.stateFiles(slices.Concat(p.files, names)))
	return p.files
}

func (p *proven) set(files []string) {
	files = files[:min(len(files), fsm.MaxStateFiles)]
	if !slices.Equal(files, p.files) && p.dataDir != "" {
		raw, _ := json.Marshal(files)
		_ = durable.WriteFile(p.dataDir, ProvenFile, raw) // at worst the files have to be found again
	}
	p.files = files
}
