package botfiles

import (
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/botnode/botnode/internal/fileset"
	"github.com/botnode/botnode/worker/survey"
)

// chooser decides which files and folders of the home go into a release, apart from the replicated ones. They are of
// two kinds: those that the bot is known to have written, and all others that aren't code and that the release lacks,
// such as .env or the data from the time before botnode.
type chooser struct {
	*Keeper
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
	case !info.IsDir():
		if c.visit.contents.has(name) || survey.BelongsToCode(name) {
			return nil, false
		}
		// A relative link would lead elsewhere if its folder were moved.
		return []string{name}, info.Mode().IsRegular()
	}
	if c.clashes(name) {
		return nil, false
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
	case !exists(at), isJournal(at), fileset.Covers(c.visit.Replicated, name), c.clashes(name):
		return nil
	case !isFolder(at):
		if c.visit.contents.has(name) && survey.BelongsToCode(name) {
			return nil
		}
		return []string{name}
	case !c.mustMerge(name):
		return []string{name}
	}
	for _, child := range children(c.home, name) {
		names = append(names, c.ofTheBot(child)...)
	}
	return names
}

// mustMerge reports whether the entries of a folder have to go into the release one by one, because the release has
// that folder too, or gets it for a replicated path.
func (c *chooser) mustMerge(folder string) bool {
	isBelow := func(name string) bool { return fileset.Within(name, folder) }
	return isFolder(filepath.Join(c.visit.dir, folder)) || slices.ContainsFunc(c.visit.Replicated, isBelow)
}

// clashes reports whether the home has a folder where the release has a file, or the other way round. The release's
// then counts, and the home's stays where it is.
func (c *chooser) clashes(name string) bool {
	used := filepath.Join(c.visit.dir, name)
	return isReal(used) && isFolder(used) != isFolder(filepath.Join(c.home, name))
}

// isOwn reports whether a location is one of the node's own files or folders.
func (k *Keeper) isOwn(at string) bool { return slices.Contains(k.o.Own, at) }

// isOurLink reports whether a release has a link under a name that botnode has made: one that leads to the same name in
// the home or in a release, or one that worker/files has made for a replicated path.
func (k *Keeper) isOurLink(v *visit, name string) bool {
	target, err := os.Readlink(filepath.Join(v.dir, name))
	if err != nil {
		return false
	}
	leadsToRelease := fileset.Within(target, k.store) && path.Base(target) == path.Base(name)
	return target == filepath.Join(k.home, name) || leadsToRelease || slices.Contains(v.Replicated, name)
}

// isPristine reports whether a release has nothing under a name but what its install has left there, or a link of ours.
func (k *Keeper) isPristine(v *visit, top string) bool {
	changed := walk(v.dir, top, func(name string, info fs.FileInfo) error {
		if info.IsDir() || k.isOurLink(v, name) || v.contents.isUnchanged(name, filepath.Join(v.dir, name), info) {
			return nil
		}
		return fs.ErrExist
	})
	return changed == nil
}
