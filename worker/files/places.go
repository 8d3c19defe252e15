package files

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/botnode/botnode/internal/fileset"
)

// A place is the folder of a release, in which the roots appear as links. A program may replace a link, by renaming a
// file over it. No system call could put the link back only if the program hasn't renamed again. So the root stays in
// the place while a copy runs there, and cuts read it there.

// enterPlace links the roots into a copy's working directory, and saves the marker.
func (f *folder) enterPlace(dir string) error {
	if dir == f.home || slices.Contains(f.marker.Places, dir) {
		return f.saveMarker()
	}
	a := f.newAside("the release has files where --files has its own")
	defer a.report()
	for _, r := range f.roots {
		f.locate(r)
		if err := f.link(dir, r, a); err != nil {
			return err
		}
	}
	f.marker.Places = append(f.marker.Places, dir)
	f.watcher.markAll() // the next cut watches the links
	return f.saveMarker()
}

// link makes a root appear in a place.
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
	_ = dir.Remove(r.path + tempSuffix) // left by a crash
	if err := dir.Symlink(r.at, r.path+tempSuffix); err != nil {
		return err
	}
	return dir.Rename(r.path+tempSuffix, r.path)
}

func isReplaced(link string) bool { return exists(link) && !hasType(link, fs.ModeSymlink) }

// leavePlace brings the roots home from a place in which no copy runs any more.
func (f *folder) leavePlace(dir string) error {
	used := slices.ContainsFunc(f.runs, func(r *run) bool { return r.dir == dir })
	if used || !slices.Contains(f.marker.Places, dir) {
		return nil
	}
	a := f.newAside("two releases have replaced them at once")
	defer a.report()
	for _, r := range f.roots {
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

// relink restores a link that the program has replaced or removed.
func (f *folder) relink(dir string, r *root, a *aside) error {
	if r.place != dir {
		return f.link(dir, r, a)
	}
	defer f.runs.pause()() // the links of other places lead here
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

// bringHome does to a root in the home what the program has done to its link. It can be repeated after a crash, since
// the source is complete until the last step.
func (f *folder) bringHome(from string, r *root) error {
	to := f.atHome(r.path)
	// Whoever has removed a link may not have meant what is behind it.
	if !hasType(from, 0) || !hasType(to, 0) || compareAges(to, from) > 0 {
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
		if hardLink(from+suffix, to+suffix) != nil {
			if err := copyAll(from+suffix, to+suffix); err != nil {
				return err
			}
		}
	}
	if err := move(from, to); err != nil {
		return err
	}
	for _, journal := range fileset.Journals(from) {
		_ = os.Remove(journal) // most don't exist
	}
	r.at = to
	r.place = ""
	return nil
}

// clearHome moves a root aside that the release no longer reads, and that somebody may have edited.
func (f *folder) clearHome(r *root) error {
	a := f.newAside("their link in the release was replaced or removed; change such files with `botnode files put`")
	defer a.report()
	return a.takeRoot(f.atHome(r.path), r.path)
}

// mirror shows the files in the home that are in a place, for people. It also saves their edits there, which
// bringHome can't tell from an old version once the program has written again. A database must not have two names.
func (f *folder) mirror() {
	for _, r := range f.roots {
		if now := f.claim.files.Set.Contents(r.path); r.place == "" || now.Size() == 0 || isSQLite(now) {
			continue
		}
		if age := compareAges(f.atHome(r.path), r.at); age < 0 || age > 0 && f.clearHome(r) == nil {
			_ = hardLink(r.at, f.atHome(r.path)) // leavePlace doesn't rely on it
		}
	}
}

// collect brings home what a crash has left in places, and what a release has written before --files named it. It
// returns the roots whose links are gone, or that have two versions, so that the home may have the wrong one.
func (f *folder) collect(old marker, dir string) (unlinked []*root, err error) {
	for _, r := range f.roots {
		places := old.Places
		switch {
		case slices.Contains(old.Paths, r.path):
		case dir != f.home && !fileset.Covers(f.claim.files.Paths, r.path) && !hasFiles(r.at):
			places = []string{dir}
		default:
			continue
		}
		for _, place := range places {
			if at := filepath.Join(place, r.path); !exists(at) || hasType(at, 0) && compareAges(r.at, at) > 0 {
				unlinked = append(unlinked, r)
			} else if isReplaced(at) && fileset.Within(resolve(at), place) {
				if err := f.bringHome(at, r); err != nil {
					return nil, err
				}
				_ = os.Symlink(r.at, at) // without it the next start takes the cluster's version
			}
		}
	}
	return unlinked, nil
}
