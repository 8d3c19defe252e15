package files

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/botnode/botnode/internal/fileset"
)

const (
	// The worker is paused once it has disturbed so many rounds, or rounds that took so long.
	unpausedRounds = 4
	unpausedTime   = 10 * time.Millisecond
	// closeWait is how long a cut waits for one file's close before it looks at all files again.
	closeWait = 5 * time.Millisecond
)

var errRestless = errors.New("the files change too fast to be read, even while the worker is paused; " +
	"keep what other programs write out of --files")

// cut reads the files as they are at one moment. It does so in rounds, each of which reads what has changed since the
// one before. The moment is the end of a round during which nothing has changed.
type cut struct {
	*folder
	began time.Time
	set   fileset.Set
	count uint64 // set has the watcher's changes up to this one

	unfinished map[string]bool // files that are being written, of which set has an earlier version
	taken      map[string]bool // files of which set has a version from after began
	closes     map[string]int  // in how many rounds a file had been closed
	leaseless  bool            // a file grants no leases

	lastRead map[string]fileset.Contents // also if the file was written meanwhile, so that set lacks that version
}

func (f *folder) newCut(from fileset.Set) *cut {
	return &cut{
		folder: f, began: time.Now(), set: from, lastRead: map[string]fileset.Contents{},
		unfinished: map[string]bool{}, taken: map[string]bool{}, closes: map[string]int{},
	}
}

func (c *cut) take(ctx context.Context) error {
	first := c.watcher.count()
	for pauseFirst := false; ; {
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
		pauseFirst = c.leaseless && c.closes[path] >= 2 // only a pause can hit the gap between two rewrites
	}
	if len(c.unfinished) > 0 {
		c.count = first
		c.watcher.mark(slices.Collect(maps.Keys(c.unfinished))...)
	}
	return errors.Join(c.set.CheckSize(), c.checkWiped())
}

// awaited returns a file that may lack what was written before the cut began, or "".
func (c *cut) awaited() string {
	for path := range c.unfinished {
		if !c.taken[path] {
			return path
		}
	}
	return ""
}

// awaitClose takes a file if it is closed soon. The next round meets any error again.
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

// settle runs rounds until one is undisturbed. A pause only makes that likely, so it needn't be complete.
func (c *cut) settle(ctx context.Context, paused bool) error {
	began := time.Now()
	if paused {
		defer c.runs.pause()()
		time.Sleep(closeWait) // for the system call in progress
	}
	for n := 1; ctx.Err() == nil; n++ {
		calm, err := c.round()
		switch {
		case calm || err != nil:
			return err
		case n > 2*unpausedRounds && time.Since(began) > c.o.times.cut:
			return errRestless
		case !paused && (n >= unpausedRounds || time.Since(began) > unpausedTime):
			paused = true
			defer c.runs.pause()()
		}
	}
	return ctx.Err()
}

func (c *cut) round() (calm bool, err error) {
	paths := c.takeDirty()
	found, changes, err := c.list(paths)
	if err != nil {
		return false, err
	}
	versions, err := c.readAll(found, changes)
	if err != nil {
		return false, err
	}
	c.detachJournals(versions, paths, found)
	c.awaitRenames(paths)
	again := c.watcher.peek()
	for _, v := range versions {
		switch verdict := c.judge(v); {
		case verdict == retry:
			c.unfinished[v.Path] = true
		case verdict == omit:
			changes[v.Path] = nil
		case verdict == take && (v.leased || !again.has(v.Path)):
			changes[v.Path] = v.File
			c.taken[v.Path] = true
		}
	}
	c.set = c.set.With(changes)
	maps.DeleteFunc(again, func(path string, _ bool) bool { return c.unfinished[path] })
	return len(again) == 0, nil
}

// takeDirty returns what a round has to read.
func (c *cut) takeDirty() (paths dirty) {
	paths, c.count = c.watcher.take()
	for path, closed := range paths {
		if database := databaseOf(path); database != path { // an earlier version doesn't fit this journal
			delete(c.taken, database)
		}
		if closed {
			c.closes[path]++
			c.rewrites.noteClose(path)
		}
	}
	maps.Copy(paths, c.unfinished)
	clear(c.unfinished)
	for _, path := range c.undecided { // the removal of their super-journal has no event for them
		paths[path] = false
	}
	return paths
}

// checkWiped tells the program's deletion of its last file from the loss of a whole folder.
func (c *cut) checkWiped() error {
	base := c.claim.files.Set
	if c.set.Len() >= base.Len() {
		return nil
	}
	for _, r := range c.roots {
		if !r.hasFilesIn(base) || r.hasFilesIn(c.set) {
			continue
		}
		if isFolder(base.Get(r.path)) && c.set.Get(r.path) == nil || !exists(filepath.Join(c.home, markerName)) {
			return fmt.Errorf("%s has been removed; the cluster keeps its last version", r.at)
		}
	}
	return nil
}
