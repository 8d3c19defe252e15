package files

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/internal/fileset"
)

// root is a path of --files.
type root struct {
	path string
	at   string // its location, without links
	// place is the release in which it is, since the program has replaced or removed the link there; else "".
	place string
}

func (r *root) hasFilesIn(set fileset.Set) bool {
	for file := range set.All() {
		if file.Kind <= fileset.Executable && fileset.Within(file.Path, r.path) && !isPlaceholder(file.Path) {
			return true
		}
	}
	return false
}

func (f *folder) atHome(path string) string { return resolve(filepath.Join(f.home, path)) }

// rootOf returns nil for a path that isn't this node's.
func (f *folder) rootOf(path string) *root {
	if i := slices.IndexFunc(f.roots, func(r *root) bool { return covers(r.path, path) }); i >= 0 {
		return f.roots[i]
	}
	return nil
}

// location needs a path that has a root. SQLite, too, puts journals beside the target of a link.
func (f *folder) location(path string) string {
	r := f.rootOf(path)
	return r.at + path[len(r.path):]
}

// locate finds out where a root is now. Of several releases that have replaced their links, the last writer counts.
func (f *folder) locate(r *root) {
	was := r.at
	if exists(f.home) { // a deploy by hand may have removed it, with its links to shared files
		r.at = f.atHome(r.path)
	}
	r.place = ""
	var newest time.Time
	for _, place := range f.marker.Places {
		at := filepath.Join(place, r.path)
		switch info, err := os.Lstat(at); {
		case err == nil && info.Mode().Type() != fs.ModeSymlink && info.ModTime().After(newest):
			r.at, r.place, newest = resolve(at), place, info.ModTime()
		case isMissing(err) && r.place == "" && exists(place):
			r.at = resolve(at)
			r.place = place
		}
	}
	if r.at != was {
		f.watcher.mark(withJournals(r.path)...)
	}
}

// followRoots locates the roots that have changed, and watches all names by which they can be replaced.
func (f *folder) followRoots(paths dirty) (err error) {
	for _, r := range f.roots {
		if !paths.has(r.path) {
			continue
		}
		for _, dir := range append([]string{f.home}, f.marker.Places...) {
			for name := range strings.SplitSeq(r.path, "/") {
				err = cmp.Or(err, f.watcher.watch(resolve(dir), name, r.path))
				dir = filepath.Join(dir, name)
			}
		}
		f.locate(r)
		for _, path := range withJournals(r.path) {
			paths[path] = false // they go with a folder above them
			err = cmp.Or(err, f.watcher.watch(filepath.Dir(r.at), filepath.Base(f.location(path)), path))
		}
		err = cmp.Or(err, f.watcher.watch(r.at, "", r.path)) // a mounted file tells its folder nothing
	}
	return err
}

// makeRoots creates the missing folders, which a program can't do through a link.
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
