package files

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// This file has the steps with which a cut, which is a consistent reading of the worker's files, lists and reads the
// paths that have changed. The cut's set has the files as read so far. The watcher reports which paths have changed,
// and marking a path there makes the cut read it once more. In a fileset.Changes, nil stands for a deletion.

// listing has what was found on the disk, by path.
type listing map[string]fs.FileInfo

// version is a file as it was read.
type version struct {
	*fileset.File
	// stamp is that of the file that was read. The file that was listed may be another, if a folder has been replaced.
	stamp stamp

	open    bool // a process had the file open for writing
	leased  bool // the file was read under a lease, which makes writers wait, so the read mixed no two versions
	emptied bool // the file is empty, although it has been written since it was last closed

	// committed means that the file is a journal of a commit to several databases, and that this commit has taken
	// effect. See superjournal.go.
	committed bool
}

// list returns what is on the disk at and below the changed paths, and the deletions of the files that are no longer
// there. It watches each folder before it looks into it, so that no later change is missed. It checks the limits on
// size before any file is read.
func (c *cut) list(paths dirty) (listing, fileset.Changes, error) {
	if err := c.followRoots(paths); err != nil { // a path of --files may have moved to another place on the disk
		return nil, nil, err
	}
	found := listing{}
	visit := func(path string, info fs.FileInfo) error {
		found[path] = info
		if len(found) > fileset.MaxFiles {
			return c.tooLarge(found, nil)
		}
		if err := fileset.CheckPath(path); err != nil || !info.IsDir() || slices.Contains(c.o.leftOut, path) {
			return err
		}
		return c.watcher.watch(c.location(path), "", path)
	}
	for path := range paths {
		if !paths.has(filepath.Dir(path)) { // otherwise the walk of a folder above covers it
			if err := c.walk(path, visit); err != nil {
				return nil, nil, err
			}
		}
		if found[path] == nil {
			c.rewrites.forget(path)
		}
	}
	c.forms = c.shorten(found)
	c.noteMerged(paths, c.forms)
	deleted := c.deletions(paths, found)
	for path := range deleted {
		delete(c.o.known, path)
	}
	return found, deleted, c.checkLimits(found, deleted)
}

// deletions returns the files of the cut's set that are at or below the changed paths, and that weren't found.
func (c *cut) deletions(paths dirty, found listing) fileset.Changes {
	changes := fileset.Changes{}
	anyFolder := false
	for path := range paths {
		old := c.set.Get(path)
		isFolderNow := found[path] != nil && found[path].IsDir()
		if isFolder(old) || isFolderNow {
			anyFolder = true
		}
		if old != nil && found[path] == nil {
			changes[path] = nil
		}
	}
	if !anyFolder { // only a folder's change can delete other paths, so the search of the whole set is spared
		return changes
	}
	for file := range c.set.All() {
		if found[file.Path] == nil && paths.has(file.Path) {
			changes[file.Path] = nil
		}
	}
	return changes
}

// awaitRenames waits until each rename from or to the paths that is in progress has queued its events. Without that, a
// cut could have a renamed file under both names, or under neither. The kernel holds the locks of both folders until
// the events are queued, so reading from the folders is enough to wait.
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
			_, _ = dir.Readdirnames(1) // only to wait for the folder's lock
			_ = dir.Close()
		}
	}
}

// readAll reads all that was found and may have changed. It returns the regular files, which are still to be judged,
// and adds folders and links to changes.
func (c *cut) readAll(found listing, changes fileset.Changes) (versions []version, err error) {
	for path, info := range found {
		if c.o.known.isOnDisk(c.set.Get(path), info) {
			c.taken[path] = true
			continue
		}
		var v version
		if info.Mode().IsRegular() {
			v, err = c.read(path, time.Time{})
		} else {
			v.File, err = load(c.location(path), path, info, nil, fileset.Contents{})
		}
		hasOtherType := err != nil && !isMissing(err) && !hasType(c.location(path), info.Mode().Type())
		switch {
		case isMissing(err), hasOtherType:
			c.watcher.mark(path) // the file has changed since it was listed, so the next round reads it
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

// read reads a regular file. It tries to get a lease, which the kernel grants only while nobody has the file open for
// writing, and keeps trying up to the time until. Without a lease it reads the file all the same.
func (c *cut) read(path string, until time.Time) (v version, err error) {
	file, err := os.OpenFile(c.location(path), readFlags, 0)
	if err != nil {
		return v, err
	}
	defer file.Close()
	err = lease(file)
	for ; errors.Is(err, errOpen) && time.Now().Before(until); err = lease(file) {
		// A file that the cut has seen closed twice is being rewritten again and again. A sleep would miss the short
		// gap between two rewrites, so for such a file the loop doesn't sleep.
		if c.closes[path] < 2 {
			time.Sleep(100 * time.Microsecond)
		}
	}
	if err == nil {
		defer endLease(file)
	}
	v.leased = err == nil
	v.open = errors.Is(err, errOpen)
	if !v.leased && !v.open { // the kernel grants no leases for this file
		v.open = c.watcher.isUnclosed(path)
		c.leaseless = true
	}
	info, err := file.Stat()
	if err == nil {
		v.stamp = stampOf(info)
		v.File, err = c.reread(file, path)
	}
	if err != nil {
		return v, fmt.Errorf("%q: %w", path, err)
	}
	if v.leased || c.forms[path].isMerged() { // a merged journal has each page that is being written
		return v, nil
	}
	// A write in progress is waited for. This also keeps a slow disk from looking like a stalled program.
	awaitChange(file)
	v.emptied = v.Size() == 0 && c.watcher.isUnclosed(path)
	if !isStill(file, v.File) {
		c.watcher.mark(path) // the change's own event may come after the round, or never
	}
	return v, nil
}

// isStill reports whether a file that was read without a lease still has the contents that were read. If it hasn't, the
// read may have mixed two versions into one that never existed, such as the beginning of a journal that was being
// emptied.
func isStill(file *os.File, read *fileset.File) bool {
	// For these files only a truncation matters, which spares a large database the second read.
	if toleratesTornWrites(read, file.Name()) {
		info, err := file.Stat()
		return err == nil && info.Size() >= read.Size()
	}
	now, err := fileset.Read(io.NewSectionReader(file, 0, read.Size()), read.Contents)
	return err == nil && now.Sum() == read.Sum()
}
