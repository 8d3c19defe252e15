package botfiles

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// maxListed bounds how many files Written returns.
const maxListed = 20_000

// Written returns the files that the bot is known to have written on this node since its first deploy, including what a
// running copy has written so far. It leaves out the replicated ones.
func (m *Mover) Written() []string { return slices.Sorted(maps.Keys(m.locateWritten())) }

// locateWritten maps each name that Written returns to the file's location.
func (m *Mover) locateWritten() map[string]string {
	// The errors are ignored, since the bot's next start meets and reports them.
	w, _ := m.loadWritten()
	visits, _ := m.visits()
	all := make(map[string]string)
	replicated := m.replicated()
	add := func(dir, top string) {
		_ = walk(dir, top, func(name string, info fs.FileInfo) error { // the function returns no error
			if len(all) >= maxListed {
				return fs.SkipAll
			}
			isReplicated := fileset.Covers(replicated, name)
			if isReplicated && info.IsDir() {
				return fs.SkipDir
			}
			if !isReplicated && info.Mode().IsRegular() {
				all[name] = filepath.Join(dir, name)
			}
			return skipDependencies(name, info)
		})
	}
	for name := range w {
		add(m.home, name)
	}
	for _, v := range visits {
		for _, name := range m.writtenOfGiven(v, w) {
			add(m.home, name)
			add(v.dir, name)
		}
		for _, top := range m.newIn(v, "") {
			add(v.dir, top)
		}
	}
	// newIn also finds the files that a running copy was given, although the program may only have read them.
	for _, v := range visits {
		moved := listOf(v.Moved)
		maps.DeleteFunc(all, func(name, at string) bool {
			return !w.covers(name) && moved.covers(name) && v.wasOnlyRead(at)
		})
	}
	return all
}

// wasOnlyRead reports whether the file at a location is unchanged since the visit began.
func (v *visit) wasOnlyRead(at string) bool {
	info, err := os.Lstat(at)
	return err == nil && !info.ModTime().After(v.Began) && !hasFilledJournal(at)
}

// Conflicts returns the files that the bot has changed, and that a deploy would replace, or that the new release no
// longer has. current are the files of the release that is installed in dir, and next those of the new release.
// Replicated paths never conflict, since no release has them.
//
// As with git, a file conflicts if the new release changes or removes it. Code is the exception: no release takes it
// over from another, so it counts as replaced even if the new release leaves that file as it was.
func (m *Mover) Conflicts(dir string, current, next fileset.Set) (replaced, removed []string) {
	replicated := m.replicated()
	ofTheBot := m.locateWritten()
	v, err := loadVisit(dir)
	for _, name := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(current.Paths(), next.Paths())))) {
		was, now := regularFile(current, name), regularFile(next, name)
		kind := filekind.Of(name)
		at, isWritten := ofTheBot[name]
		switch {
		case fileset.Covers(replicated, name):
		case kind.Is(filekind.Code):
			if err == nil && v.hasChangedSource(name, kind) && !isAt(now, filepath.Join(dir, name)) {
				replaced = append(replaced, name)
			}
		case !isWritten:
		case now != nil:
			if (was == nil || was.Sum() != now.Sum()) && !isAt(now, at) {
				replaced = append(replaced, name)
			}
		case was != nil && !kind.Is(filekind.Disposable) && !isJournal(at):
			if !isAt(was, at) || hasFilledJournal(at) {
				removed = append(removed, name)
			}
		}
	}
	return replaced, removed
}

// regularFile returns a file of a release, or nil if that has a folder, a link or nothing under the name.
func regularFile(release fileset.Set, name string) *fileset.File {
	if file := release.Get(name); file != nil && file.Kind <= fileset.Executable {
		return file
	}
	return nil
}

// isAt reports whether a location has the contents of a release's file, which may be nil.
func isAt(file *fileset.File, at string) bool { return file != nil && sumOf(at) == file.Sum().String() }

// hasChangedSource reports whether the program has changed a deployed source file, such as a config.js. What a start
// builds or installs, such as dist/bot.js or a lock file, doesn't count.
func (v *visit) hasChangedSource(name string, kind filekind.Kind) bool {
	if !kind.Is(filekind.Source) || kind.Is(filekind.BuildOutput) || v.contents[name].Sum == "" {
		return false
	}
	at := filepath.Join(v.dir, name)
	info, err := os.Lstat(at)
	return err == nil && info.Mode().IsRegular() && !v.contents[name].matches(at, info)
}
