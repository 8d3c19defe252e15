package files

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// The paths of --files, called roots, are kept in the node's working directory, its home. A deployed program runs
// elsewhere: in the folder of its release, called a place. As a rule, package worker/botfiles has moved the roots there
// before the program starts, and this file has nothing to do for them. A root that can't be moved, as with
// --worker-overlap, appears in the place as a symbolic link to the home.
//
// A program may replace such a link by renaming a file over it, as it does to save a file atomically. The link can't be
// put back while the program runs, because that would race with its next rename. So the root then stays in the place,
// and is replicated from there. It is moved back home when the program has ended.

// enterPlace links the roots into dir, the folder in which the program is about to start, and saves the marker.
func (f *folder) enterPlace(dir string) error {
	if dir == f.home || len(f.linkedRoots()) == 0 || slices.Contains(f.marker.Places, dir) {
		return f.saveMarker()
	}
	a := f.newAside("the release has files where --files has its own")
	defer a.report()
	for _, r := range f.linkedRoots() {
		f.locate(r)
		if err := f.link(dir, r, a); err != nil {
			return err
		}
	}
	f.marker.Places = append(f.marker.Places, dir)
	f.watcher.markAll() // so that the next cut adds watches for the new links
	return f.saveMarker()
}

// linkedRoots returns the roots that weren't moved into the place.
func (f *folder) linkedRoots() []*root {
	return slices.DeleteFunc(slices.Clone(f.roots), func(r *root) bool { return r.moved })
}

// link creates the link to a root in a place. Files that the place has under that name are moved aside.
func (f *folder) link(place string, r *root, a *aside) error {
	dir, err := os.OpenRoot(place)
	if err != nil {
		return err
	}
	defer dir.Close()
	if err := dir.MkdirAll(filepath.Dir(r.path), 0o700); err != nil {
		return err
	}
	if at := filepath.Join(place, r.path); isReplaced(at) {
		if err := a.takeRoot(at, r.path); err != nil {
			return err
		}
	}
	_ = dir.Remove(r.path + tempSuffix) // a crash may have left it
	if err := dir.Symlink(r.at, r.path+tempSuffix); err != nil {
		return err
	}
	return dir.Rename(r.path+tempSuffix, r.path)
}

// isReplaced reports whether a file or a folder stands where a link should be.
func isReplaced(link string) bool { return exists(link) && !hasType(link, fs.ModeSymlink) }

// leavePlace brings the roots home from a place, unless the program still runs there.
func (f *folder) leavePlace(dir string) error {
	used := slices.ContainsFunc(f.runs, func(r *run) bool { return r.dir == dir })
	if used || !slices.Contains(f.marker.Places, dir) {
		return nil
	}
	a := f.newAside("two releases have replaced them at once")
	defer a.report()
	for _, r := range f.linkedRoots() {
		f.locate(r)
		if exists(dir) && !hasType(filepath.Join(dir, r.path), fs.ModeSymlink) {
			if err := f.relink(dir, r, a); err != nil {
				return err
			}
		}
	}
	f.marker.Places = slices.DeleteFunc(f.marker.Places, func(place string) bool { return place == dir })
	return f.saveMarker()
}

// relink restores a root's link in the place dir, where the program has replaced or removed it. If the root's current
// version is in that place, relink first brings it home.
func (f *folder) relink(dir string, r *root, a *aside) error {
	if r.place != dir {
		return f.link(dir, r, a)
	}
	defer f.runs.pause()() // the links in the other places lead here, and are about to change
	defer f.watcher.mark(r.path)
	if err := f.bringHome(r.at, r); err != nil {
		return err
	}
	for _, place := range f.marker.Places {
		if err := f.link(place, r, a); err != nil {
			return err
		}
	}
	return f.detachMovedJournals(r)
}

// bringHome does to a root in the home what the program has done to the root's link at from: it replaces the root with
// the file there, or removes it. It can be repeated after a crash, since the source stays complete until the last step.
func (f *folder) bringHome(from string, r *root) error {
	to := f.atHome(r.path)
	// Only an older version of a plain file is simply overwritten. Anything else is moved aside, since whoever has
	// removed or replaced the link may not have meant to delete what is behind it.
	replacesOlderVersion := hasType(from, regularFile) && hasType(to, regularFile) && compareAges(to, from) <= 0
	if !replacesOlderVersion {
		if err := f.clearHome(r); err != nil {
			return err
		}
	}
	for _, suffix := range append(fileset.Journals(""), "") {
		if err := remove(to + suffix); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	for _, suffix := range fileset.Journals("") {
		if err := Duplicate(from+suffix, to+suffix); err != nil {
			return err
		}
	}
	if err := Move(from, to); err != nil {
		return err
	}
	for _, journal := range fileset.Journals(from) {
		_ = os.Remove(journal) // most journals don't exist
	}
	r.at = to
	r.place = ""
	return nil
}

// clearHome moves the home's version of a root aside. The program no longer reads that version, but somebody may have
// edited it.
func (f *folder) clearHome(r *root) error {
	a := f.newAside("their link in the release was replaced or removed; change such files with `botnode files put`")
	defer a.report()
	return a.takeRoot(f.atHome(r.path), r.path)
}

// mirror gives each root that is in a place a hard link in the home, so that people find its current version there. If
// somebody has edited the home's file, mirror moves that aside first. It has to do so now: once the program has written
// again, bringHome can't tell the edit from an old version. A database is left out, since SQLite's locking and journals
// go wrong if it has two names.
func (f *folder) mirror() {
	for _, r := range f.roots {
		if now := f.claim.files.Set.Contents(r.path); r.place == "" || now.Size() == 0 || isSQLite(now) {
			continue
		}
		age := compareAges(f.atHome(r.path), r.at)
		if age == 0 { // the two are the same file already
			continue
		}
		wasEditedAtHome := age > 0
		if wasEditedAtHome && f.clearHome(r) != nil {
			continue
		}
		_ = hardLink(r.at, f.atHome(r.path)) // leavePlace doesn't rely on the link
	}
}

// collect runs before the program starts. It brings home the roots that a crash of the node has left in places.
// It returns the roots for which the home may have the wrong version: their link in a place is gone, or both the home
// and a place have a version.
func (f *folder) collect(old marker) (unlinked []*root, err error) {
	for _, r := range f.roots {
		if !slices.Contains(old.Paths, r.path) {
			continue
		}
		for _, place := range old.Places {
			at := filepath.Join(place, r.path)
			if r.moved && at == r.at {
				continue
			}
			if !exists(at) || isOlderFile(at, r.at) {
				unlinked = append(unlinked, r)
			} else if isReplaced(at) && fileset.Within(resolve(at), place) {
				if err := f.bringHome(at, r); err != nil {
					return nil, err
				}
				_ = os.Symlink(r.at, at) // without the link, the next start takes the cluster's version
			}
		}
	}
	return unlinked, nil
}

// isOlderFile reports whether at is a regular file that was written before the one at other.
func isOlderFile(at, other string) bool {
	return hasType(at, regularFile) && compareAges(other, at) > 0
}
