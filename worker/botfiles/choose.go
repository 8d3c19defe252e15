package botfiles

import (
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker/survey"
)

// manyFiles is the number of files from which a folder counts as large.
const manyFiles = 500

// chooser decides which files and folders of the home go into a release, apart from the replicated ones. They are of
// two kinds: those that the bot is known to have written, and all others that aren't code and that the release lacks,
// such as .env or the data from the time before botnode.
type chooser struct {
	*Mover
	visit   *visit
	written written
}

// choose returns the names that go into the release. None of them is within another.
func (c *chooser) choose() []string {
	chosen := written{}
	if !survey.IsShared(c.home) {
		for _, name := range children(c.home, "") {
			names, _ := c.unsent(name)
			for _, name := range names {
				chosen[name] = ""
			}
		}
	}
	for _, top := range slices.Sorted(maps.Keys(c.written)) {
		if !chosen.covers(top) {
			for _, name := range c.ofTheBot(top) {
				chosen[name] = ""
			}
		}
	}
	return slices.Sorted(maps.Keys(chosen))
}

// unsent returns what goes into the release of one entry of the home, leaving out what the bot is known to have
// written. canMove says that nothing in the entry has to stay in the home, so that the folder around it may be moved as
// a whole.
func (c *chooser) unsent(name string) (names []string, canMove bool) {
	at := filepath.Join(c.home, name)
	info, err := os.Lstat(at)
	switch {
	case err != nil, fileset.Covers(c.visit.Replicated, name), c.isOwn(at):
		return nil, false
	case c.written.covers(name), isJournal(at):
		return nil, true
	case survey.IsForeign(at, info):
		return nil, false
	case mayBeATools(at) && !c.mustMerge(name) && !c.clashes(name):
		return []string{name}, true // without a look inside, since a tool's cache may be huge
	case !info.IsDir() && !c.isMergedLink(name):
		if c.visit.contents.has(name) || filekind.Is(name, filekind.Code) {
			return nil, false
		}
		// A relative link would lead elsewhere if its folder were moved.
		return []string{name}, info.Mode().IsRegular()
	}
	if c.clashes(name) {
		return nil, false
	}
	if c.isLargeData(name) {
		return []string{name}, !c.mustMerge(name)
	}
	canMove = !c.mustMerge(name)
	for _, child := range children(c.home, name) {
		below, childCanMove := c.unsent(child)
		names = append(names, below...)
		canMove = canMove && childCanMove
	}
	if canMove {
		return []string{name}, true
	}
	return names, false
}

// ofTheBot returns what goes into the release of a file or a folder that the bot has written. That is all of it, unless
// the release has the same folder: then the two are merged. The bot's code never replaces the release's.
func (c *chooser) ofTheBot(name string) (names []string) {
	at := filepath.Join(c.home, name)
	switch {
	case !exists(at), isJournal(at), c.isOwn(at), fileset.Covers(c.visit.Replicated, name), c.clashes(name):
		return nil
	case !isFolder(at) && !c.isMergedLink(name):
		// The release has lost its own version if the path was replicated once.
		if c.visit.contents.has(name) && filekind.Is(name, filekind.Code) && exists(filepath.Join(c.visit.dir, name)) {
			return nil
		}
		return []string{name}
	case !c.mustMerge(name), c.isLargeData(name):
		return []string{name}
	}
	for _, child := range children(c.home, name) {
		names = append(names, c.ofTheBot(child)...)
	}
	return names
}

// mustMerge reports whether the entries of a folder have to go into the release one by one, because the release has
// that folder too, or because of an exception in it.
func (c *chooser) mustMerge(folder string) bool {
	return isFolder(filepath.Join(c.visit.dir, folder)) || c.hasExceptions(folder)
}

// hasExceptions reports whether a folder has a replicated path in it, or something of the node's own.
func (c *chooser) hasExceptions(folder string) bool {
	isBelow := func(name string) bool { return fileset.Within(name, folder) }
	isInHomesFolder := func(at string) bool { return fileset.Within(at, filepath.Join(c.home, folder)) }
	return slices.ContainsFunc(c.visit.Replicated, isBelow) || slices.ContainsFunc(c.o.Own, isInHomesFolder)
}

// isMergedLink reports whether a link in the home leads to a folder whose entries go into the release one by one.
func (c *chooser) isMergedLink(name string) bool {
	at := filepath.Join(c.home, name)
	return !isReal(at) && leadsToFolder(at) && c.mustMerge(name)
}

// mayBeATools reports whether a location has a folder such as .cache or .session, which may be a tool's or the bot's.
func mayBeATools(at string) bool {
	return filekind.IsFolder(filepath.Base(at), filekind.Foreign) && isFolder(at)
}

// isLargeData reports whether a folder of the home has very many files and no code, and the release has at most a
// .gitkeep or the like there. Such a folder replaces the release's as a whole, since a take-over can't wait for its
// files to be examined and moved one by one.
func (c *chooser) isLargeData(folder string) bool {
	isContent := func(name string) bool { return !filekind.Is(name, filekind.Placeholder) }
	if c.hasExceptions(folder) || slices.ContainsFunc(children(c.visit.dir, folder), isContent) {
		return false
	}
	count := 0
	err := filepath.WalkDir(filepath.Join(c.home, folder), func(_ string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			count++
			if !d.Type().IsRegular() || filekind.Is(d.Name(), filekind.Code) {
				return fs.ErrExist
			}
		}
		return err
	})
	return err == nil && count >= manyFiles
}

// clashes reports whether the home has a folder where the release has a file, or the other way round. The release's
// then counts, and the home's stays where it is.
func (c *chooser) clashes(name string) bool {
	used := filepath.Join(c.visit.dir, name)
	return isReal(used) && isFolder(used) != leadsToFolder(filepath.Join(c.home, name))
}

// isOwn reports whether a location is one of the node's own files or folders.
func (m *Mover) isOwn(at string) bool { return slices.Contains(m.o.Own, at) }

// isOurLink reports whether a release has a link under a name that botnode has made: one that leads to the same name in
// the home or in a release, or one that worker/files has made for a replicated path.
func (m *Mover) isOurLink(v *visit, name string) bool {
	target, err := os.Readlink(filepath.Join(v.dir, name))
	if err != nil {
		return false
	}
	leadsToRelease := fileset.Within(target, m.store) && path.Base(target) == path.Base(name)
	if leadsToRelease || slices.Contains(v.Replicated, name) || m.isBack(v, name) {
		return true
	}
	return target == resolve(filepath.Join(m.home, name)) // worker/files has followed a link of the owner
}

// leadsHome reports whether a release has a link to the same name in the home, which may have been moved since.
func (m *Mover) leadsHome(v *visit, name string) bool {
	used := filepath.Join(v.dir, name)
	return isLinkTo(used, filepath.Join(m.home, name)) || isLinkTo(used, filepath.Join(v.Home, name))
}

// isPristine reports whether a release has nothing under a name but what its install has left there, or a link of ours.
func (m *Mover) isPristine(v *visit, top string) bool {
	changed := walk(v.dir, top, func(name string, info fs.FileInfo) error {
		if info.IsDir() || m.isOurLink(v, name) || v.contents.isUnchanged(name, filepath.Join(v.dir, name), info) {
			return nil
		}
		return fs.ErrExist
	})
	return changed == nil
}
