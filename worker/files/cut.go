package files

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

const (
	// A cut pauses the worker once the worker's writes have disturbed unpausedRounds rounds, or rounds that have taken
	// unpausedTime in all.
	unpausedRounds = 4
	unpausedTime   = 10 * time.Millisecond
	// closeWait is how long a cut waits for one file's close before it looks at all files again.
	closeWait = 5 * time.Millisecond
)

var errRestless = errors.New("the files change too fast to be read, even while the worker is paused; " +
	"keep what other programs write out of --files")

// cut reads the worker's files as they are at one moment, while the worker goes on writing them. The result is what
// `kill -9` could have left on the disk at that moment, so the program can start from it on another node.
//
// A cut works in rounds. Each round reads the files that have changed since the round before; the watcher, which
// follows inotify, says which those are. A round is calm if nothing changes while it runs, and the end of the first
// calm round is the cut's moment.
//
// A file that the program is in the middle of rewriting is "unfinished". The cut waits until it has read one complete
// version of that file. It reads under a lease where it can: a lock that the kernel grants only while nobody has the
// file open for writing, and that makes new writers wait.
type cut struct {
	*folder
	began time.Time
	set   fileset.Set // the files as read so far
	count uint64      // set includes the watcher's changes up to this number

	unfinished map[string]bool // the files that are being written, of which set has an earlier version
	taken      map[string]bool // the files of which set has a version that was read after began
	putOff     map[string]bool // the files that the next cut has to read, even if they don't change
	closes     map[string]int  // for each file, in how many rounds a writer had closed it
	leaseless  bool            // the kernel grants no lease for some file, so writers can't be kept out during a read

	// lastRead has each file's contents as they were read last, even if set lacks that version because the file was
	// written meanwhile. The next read shares their memory.
	lastRead map[string]fileset.Contents
	forms    shortForms // of the files of the current round
}

// newCut begins a cut. from is the previous version of the files, to which the watcher's changes apply.
func (f *folder) newCut(from fileset.Set) *cut {
	return &cut{
		folder: f, began: time.Now(), set: from, lastRead: map[string]fileset.Contents{},
		unfinished: map[string]bool{}, taken: map[string]bool{}, closes: map[string]int{}, putOff: map[string]bool{},
	}
}

// take reads the files into c.set. When it returns nil, c.set has all that was written before the cut began.
func (c *cut) take(ctx context.Context) error {
	countAtStart := c.watcher.count()
	pauseFirst := false
	for {
		if err := c.settle(ctx, pauseFirst); err != nil {
			return err
		}
		path := c.awaited()
		if path == "" {
			break
		}
		if time.Since(c.began) > c.o.times.cut {
			return fmt.Errorf("%q is always being rewritten; write another file, and rename it", path)
		}
		c.awaitClose(path)
		// A file that was closed in two rounds is being rewritten again and again. Without leases, only pausing the
		// worker can hit the gap between two such rewrites.
		pauseFirst = c.leaseless && c.closes[path] >= 2
	}
	if len(c.unfinished) > 0 {
		// These files have been written again since they were taken. So the cut covers only the changes from before its
		// start, and the next cut has to read them again.
		c.count = countAtStart
		c.watcher.mark(slices.Collect(maps.Keys(c.unfinished))...)
	}
	c.watcher.mark(slices.Collect(maps.Keys(c.putOff))...)
	return errors.Join(c.set.CheckSize(), c.checkWiped())
}

// awaited returns a file that is being written, and of which the cut has no version from after its own start. The cut
// has to wait for that file. The result is "" if there is none.
func (c *cut) awaited() string {
	for path := range c.unfinished {
		if !c.taken[path] {
			return path
		}
	}
	return ""
}

// awaitClose waits up to closeWait for a file's writer to close it, and then takes the file. It ignores errors, since
// the next round meets them again.
func (c *cut) awaitClose(path string) {
	until := time.Now().Add(closeWait)
	v, err := c.read(path, until)
	if err == nil && v.leased && c.judge(v) == take {
		c.set = c.set.With(fileset.Changes{path: v.File})
		c.taken[path] = true
		return
	}
	time.Sleep(time.Until(until))
}

// settle runs rounds until one is calm. It pauses the worker from the start if paused is set, and otherwise once the
// rounds have gone on for too long. A pause only makes a calm round likely, so nothing depends on every thread having
// stopped.
func (c *cut) settle(ctx context.Context, paused bool) error {
	began := time.Now()
	if paused {
		defer c.runs.pause()() // pauses the worker's processes now, and resumes them on return
		time.Sleep(closeWait)  // lets a system call that is in progress end
	}
	for n := 1; ctx.Err() == nil; n++ {
		calm, err := c.round()
		switch {
		case calm || err != nil:
			return err
		case n > 2*unpausedRounds && time.Since(began) > c.o.times.cut: // several rounds with a pause haven't helped
			return errRestless
		case !paused && needsPause(n, began):
			paused = true
			defer c.runs.pause()()
		}
	}
	return ctx.Err()
}

// needsPause reports whether the worker has disturbed so many rounds, or for so long, that it is to be paused.
func needsPause(rounds int, began time.Time) bool {
	return rounds >= unpausedRounds || time.Since(began) > unpausedTime
}

// round reads the paths that have changed into c.set. It is calm if nothing has changed meanwhile, apart from the
// unfinished files.
func (c *cut) round() (calm bool, err error) {
	paths := c.takeDirty()
	mergedBefore := maps.Clone(c.merged)
	found, changes, err := c.list(paths)
	if err != nil {
		return false, err
	}
	c.dropInterimVersions(found, mergedBefore)
	c.dropInterimVersions(found, c.merged)
	versions, err := c.readAll(found, changes)
	if err != nil {
		return false, err
	}
	c.detachJournals(versions, paths, found)
	c.awaitRenames(paths)
	changedMeanwhile := c.watcher.peek()
	for _, v := range versions {
		switch c.judge(v) {
		case retry:
			c.unfinished[v.Path] = true
		case omit:
			changes[v.Path] = nil
		case take:
			// Without a lease, a file that has changed meanwhile may have been read as a mix of two versions.
			if v.leased || !changedMeanwhile.has(v.Path) {
				changes[v.Path] = v.File
				c.taken[v.Path] = true
				c.o.known.add(v, c.began)
			}
		case keepForNow:
			c.putOff[v.Path] = true
		case keep: // c.set keeps the version that it has
		}
	}
	c.set = c.set.With(changes)
	maps.DeleteFunc(changedMeanwhile, func(path string, _ bool) bool { return c.unfinished[path] })
	return len(changedMeanwhile) == 0, nil
}

// takeDirty returns the paths that the next round has to read.
func (c *cut) takeDirty() (paths dirty) {
	paths, c.count = c.watcher.take()
	for path, closed := range paths {
		delete(c.o.known, path)
		// If a journal has changed, the version of its database that was taken earlier no longer fits it.
		if database := databaseOf(path); database != path {
			delete(c.taken, database)
		}
		if closed {
			c.closes[path]++
			c.rewrites.noteClose(path)
		}
	}
	maps.Copy(paths, c.unfinished)
	clear(c.unfinished)
	// c.undecided are SQLite's journals of a transaction on several databases that hadn't committed in the last round.
	// It commits when another file, its super-journal, is removed. That causes no event for the journals, so they are
	// always read.
	for _, path := range c.undecided {
		paths[path] = false
	}
	c.addMerged(paths)
	return paths
}

// checkWiped fails if a path of --files has lost all its files because a whole folder was removed, as by a person's `rm
// -r`. Committing that would delete the bot's data on all nodes. If the program has merely deleted its last file, the
// folder and the marker file are still there, and checkWiped lets that pass.
func (c *cut) checkWiped() error {
	base := c.claim.files.Set // the files as last committed
	if c.set.Len() >= base.Len() {
		return nil
	}
	for _, r := range c.roots {
		if !r.hasFilesIn(base) || r.hasFilesIn(c.set) {
			continue
		}
		folderIsGone := isFolder(base.Get(r.path)) && c.set.Get(r.path) == nil
		// Nobody has said that a found folder is to last, so the program may remove it.
		if (folderIsGone && !c.isFound(r)) || !exists(filepath.Join(c.home, markerName)) {
			return fmt.Errorf("%s has been removed; the cluster keeps its last version", r.at)
		}
	}
	return nil
}
