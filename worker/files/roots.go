package files

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// root is one path of --files: a file or a folder that is replicated.
//
// A root is normally in the home, which is the node's working directory. A deployed program runs in the folder of its
// release, called a place. Either the root has been moved there for the program's run, or the program reaches the root
// through a symbolic link. If the program replaces or removes that link, the root is in the place until the program
// ends.
type root struct {
	path  string // relative to the bot's folder
	at    string // where the root is on the disk now, without links
	place string // the place in which the root is now; "" while it is in the home, or was moved
	moved bool   // the root was moved into the place before the program's start, and at doesn't change
}

// hasFilesIn reports whether a set has a regular file within the root, other than a placeholder such as .gitkeep.
func (r *root) hasFilesIn(set fileset.Set) bool {
	for file := range set.All() {
		if file.Kind <= fileset.Executable && fileset.Within(file.Path, r.path) && !isPlaceholder(file.Path) {
			return true
		}
	}
	return false
}

// hasVanished reports whether a root has files in the committed set, but none on the disk.
func (f *folder) hasVanished(r *root) bool {
	return r.hasFilesIn(f.claim.files.Set) && f.walk(r.path, stopAtFile) == nil
}

// walk visits what is replicated at and below a path.
func (f *folder) walk(top string, visit func(path string, info fs.FileInfo) error) error {
	return walk(f.location(top), top, func(path string, info fs.FileInfo) error {
		if fsm.IsLeftOut(f.o.leftOut, path, info.IsDir()) {
			return fs.SkipDir
		}
		if err := visit(path, info); err != nil || !slices.Contains(f.o.leftOut, path) {
			return err
		}
		return fs.SkipDir
	})
}

// atHome returns where a path is in the home, without links.
func (f *folder) atHome(path string) string { return resolve(filepath.Join(f.home, path)) }

// rootOf returns the root to which a path belongs, or nil if this node's --files doesn't cover the path.
func (f *folder) rootOf(path string) *root {
	if i := slices.IndexFunc(f.roots, func(r *root) bool { return covers(r.path, path) }); i >= 0 {
		return f.roots[i]
	}
	return nil
}

// location returns where a file is on the disk. The path must belong to a root. If the root is a link to a database,
// the journals are beside the link's target, which is where SQLite puts them.
func (f *folder) location(path string) string {
	r := f.rootOf(path)
	return r.at + path[len(r.path):]
}

// locate finds out where a root is now. If the links in several places have been replaced, the newest file counts.
func (f *folder) locate(r *root) {
	if r.moved {
		return
	}
	was := r.at
	if exists(f.home) { // a deploy by hand may have removed the home, and with it the links to shared files
		r.at = f.atHome(r.path)
	}
	r.place = ""
	var newest time.Time
	for _, place := range f.marker.Places {
		at := filepath.Join(place, r.path)
		info, err := os.Lstat(at)
		linkWasReplaced := err == nil && info.Mode().Type() != fs.ModeSymlink
		switch {
		case linkWasReplaced && info.ModTime().After(newest):
			r.at = resolve(at)
			r.place = place
			newest = info.ModTime()
		case isMissing(err) && r.place == "" && exists(place): // the link was removed
			r.at = resolve(at)
			r.place = place
		}
	}
	if r.at != was {
		f.watcher.mark(withJournals(r.path)...)
	}
}

// followRoots locates each root that is among the changed paths. It also watches every name through which that root can
// be replaced: each part of its path, in the home and in all places. It adds the root's journals to paths.
func (f *folder) followRoots(paths dirty) (err error) {
	for _, r := range f.roots {
		if !paths.has(r.path) {
			continue
		}
		dirs := append([]string{f.home}, f.marker.Places...)
		if r.moved {
			dirs = []string{strings.TrimSuffix(r.at, "/"+r.path)}
		}
		for _, dir := range dirs {
			for name := range strings.SplitSeq(r.path, "/") {
				err = cmp.Or(err, f.watcher.watch(resolve(dir), name, r.path))
				dir = filepath.Join(dir, name)
			}
		}
		f.locate(r)
		for _, path := range withJournals(r.path) {
			paths[path] = false // a change of a folder above the root changes the journals too
			err = cmp.Or(err, f.watcher.watch(filepath.Dir(r.at), filepath.Base(f.location(path)), path))
		}
		// The root itself is watched too, since a file that is mounted there causes no events in its folder.
		err = cmp.Or(err, f.watcher.watch(r.at, "", r.path))
	}
	return err
}

// makeRoots creates the roots that are missing folders, and the folders above the other roots. A program can't create
// them itself through a link whose target is missing.
func (f *folder) makeRoots() error {
	for _, r := range f.roots {
		dir := filepath.Dir(r.at)
		if f.o.Paths[r.path] && !exists(r.at) {
			dir = r.at
		}
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
	}
	return nil
}
