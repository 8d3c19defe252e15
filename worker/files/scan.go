package files

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/botnode/botnode/internal/fileset"
)

// listing has what was found on the disk, by path.
type listing map[string]fs.FileInfo

// version is a file as it was read.
type version struct {
	*fileset.File
	open    bool // somebody had it open for writing
	leased  bool // nobody could write it meanwhile
	emptied bool // it is empty, though it has been written

	committed bool // it is a journal whose super-journal is gone
}

// list returns what is at and below the paths, and the deletions of what no longer is. It watches each folder before
// it looks into it, and checks the limits before anything is read.
func (c *cut) list(paths dirty) (listing, fileset.Changes, error) {
	if err := c.followRoots(paths); err != nil {
		return nil, nil, err
	}
	found := listing{}
	size := int64(0)
	visit := func(path string, info fs.FileInfo) error {
		found[path] = info
		if !info.IsDir() {
			size += info.Size()
		}
		if size > fileset.MaxBytes || len(found) > fileset.MaxFiles {
			return fileset.ErrTooLarge
		}
		if err := fileset.CheckPath(path); err != nil || !info.IsDir() {
			return err
		}
		return c.watcher.watch(c.location(path), "", path)
	}
	for path := range paths {
		if !paths.has(filepath.Dir(path)) {
			if err := walk(c.location(path), path, visit); err != nil {
				return nil, nil, err
			}
		}
		if found[path] == nil {
			c.rewrites.forget(path)
		}
	}
	return found, c.deletions(paths, found), nil
}

func (c *cut) deletions(paths dirty, found listing) fileset.Changes {
	changes := fileset.Changes{}
	folders := false
	for path := range paths {
		old := c.set.Get(path)
		folders = folders || isFolder(old) || found[path] != nil && found[path].IsDir()
		if old != nil && found[path] == nil {
			changes[path] = nil
		}
	}
	if !folders {
		return changes
	}
	for file := range c.set.All() {
		if found[file.Path] == nil && paths.has(file.Path) {
			changes[file.Path] = nil
		}
	}
	return changes
}

// awaitRenames returns when the events of each rename from or to the paths are queued, or a cut could have a file under
// both names or neither. The kernel holds the locks of both folders until then.
func (c *cut) awaitRenames(paths dirty) {
	folders := map[string]bool{}
	for path := range paths {
		folders[filepath.Dir(c.location(path))] = true
	}
	for at := range folders {
		dir, err := os.OpenFile(at, readFlags, 0)
		for isMissing(err) { // a folder above may be what is being renamed
			at = filepath.Dir(at)
			dir, err = os.OpenFile(at, readFlags, 0)
		}
		if err == nil {
			_, _ = dir.Readdirnames(1) // only for its lock
			_ = dir.Close()
		}
	}
}

// readAll returns the regular files, and adds the others to changes.
func (c *cut) readAll(found listing, changes fileset.Changes) (versions []version, err error) {
	for path, info := range found {
		var v version
		if info.Mode().IsRegular() {
			v, err = c.read(path, time.Time{})
		} else {
			v.File, err = load(c.location(path), path, info, fileset.Contents{})
		}
		switch {
		case isMissing(err), err != nil && !hasType(c.location(path), info.Mode().Type()):
			c.watcher.mark(path) // it has changed since it was listed
		case err != nil:
			return nil, err
		case !info.Mode().IsRegular():
			changes[path] = v.File
		default:
			versions = append(versions, v)
		}
	}
	return versions, nil
}

// read reads a regular file, after waiting up to a time for its writers to close it.
func (c *cut) read(path string, until time.Time) (v version, err error) {
	file, err := os.OpenFile(c.location(path), readFlags, 0)
	if err != nil {
		return v, err
	}
	defer file.Close()
	err = lease(file)
	for ; errors.Is(err, errOpen) && time.Now().Before(until); err = lease(file) {
		if c.closes[path] < 2 { // else the gap between two rewrites is too short to sleep
			time.Sleep(100 * time.Microsecond)
		}
	}
	if err == nil {
		defer endLease(file)
	}
	v.leased = err == nil
	v.open = errors.Is(err, errOpen)
	if !v.leased && !v.open {
		v.open = c.watcher.isUnclosed(path)
		c.leaseless = true
	}
	v.File, err = c.reread(file, path)
	if err != nil {
		return v, fmt.Errorf("%q: %w", path, err)
	}
	if v.leased {
		return v, nil
	}
	awaitChange(file) // so a slow disk doesn't look like a stalled program either
	v.emptied = v.Size() == 0 && c.watcher.isUnclosed(path)
	if !isStill(file, v.File) {
		c.watcher.mark(path) // the change's own event may come after the round, or never
	}
	return v, nil
}

// isStill reports whether a file that was read without a lease still is what was read. If it isn't, the read may have
// mixed two versions into one that never existed, such as the beginning of a journal that was being emptied.
func isStill(file *os.File, read *fileset.File) bool {
	if toleratesTornWrites(read, file.Name()) { // only a truncation matters, which spares a large file the second read
		info, err := file.Stat()
		return err == nil && info.Size() >= read.Size()
	}
	now, err := fileset.Read(io.NewSectionReader(file, 0, read.Size()), read.Contents)
	return err == nil && now.Sum() == read.Sum()
}
