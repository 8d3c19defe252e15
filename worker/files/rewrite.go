package files

import (
	"maps"
	"slices"
	"time"

	"github.com/botnode/botnode/internal/fileset"
)

// Many programs save a file by emptying it and writing it again. A cut, which is a consistent reading of the worker's
// files, must not take such a file half written. But it must not wait for ever either, because the bot's answers wait
// with it. This file decides between the two. docs/design/files.md has the cases, under "Half-written files".

// verdict is what a cut does with the version of a file that it has just read.
type verdict int

const (
	take  verdict = iota // the cut takes this version
	retry                // the file may be half written, so the cut reads it again
	keep                 // the file is half written and waiting doesn't help, so the cut keeps the version before
	omit                 // the cut leaves the file out, since it is a journal that SQLite doesn't need
)

// slowRewrite is how long a rewrite must have been seen under way for its end to be doubted. The writer's death closes
// the file too, and is likely to have hit only a slow rewrite.
const slowRewrite = 50 * time.Millisecond

// rewrites remembers the files that may be half written, by path.
type rewrites struct {
	times  times
	open   map[string]*opening
	doubts map[string]doubt
	stalls map[string]bool // the file's last rewrite has stalled, as when a program awaits an answer in the middle
}

// opening is what cuts have seen of a file between one open for writing and the close.
type opening struct {
	since     time.Time // when a cut first saw the file open
	grew      time.Time // when a cut last saw the writer make progress
	size      int64     // at the last reading
	truncated bool      // the file has been shorter than the version before, or visibly incomplete
	slowSince time.Time // is set to since once a truncated file has been open for slowRewrite
	stalled   bool      // the file has stayed incomplete for so long that cuts have stopped waiting
	held      bool      // the program keeps the file open, so cuts don't wait for a close
	closed    bool      // the watcher has reported the close
	trusted   bool      // see trustSaves
	again     bool      // this opening has followed another one at once
}

// doubt is a closed file that looks incomplete. It may have been closed by its writer's death.
type doubt struct {
	since time.Time
	sum   fileset.Sum // of the doubtful version
}

func newRewrites(t times) rewrites {
	return rewrites{t, map[string]*opening{}, map[string]doubt{}, map[string]bool{}}
}

func (r *rewrites) noteClose(path string) {
	if o := r.open[path]; o != nil {
		o.closed = true
	}
}

// forget drops what is known of a file, once it has been taken or deleted. A stall is remembered for one more rewrite.
func (r *rewrites) forget(path string) {
	if o := r.open[path]; o == nil || !o.stalled {
		delete(r.stalls, path)
	}
	delete(r.open, path)
	delete(r.doubts, path)
}

// doubted returns the paths of the files that are in doubt.
func (r *rewrites) doubted() []string { return slices.Collect(maps.Keys(r.doubts)) }

// trustSaves marks the slow rewrites that began after SIGTERM as complete, since that signal can't have interrupted
// them. terminated is when the signal was sent, or zero if the program didn't end by itself after one.
//
// The exit status can't tell whether the program has saved in good order: a shell dies of the signal, and many handlers
// raise it again. The handler may still have failed, so repair puts the version before aside.
func (r *rewrites) trustSaves(terminated time.Time) {
	for _, o := range r.open {
		if !terminated.IsZero() && o.slowSince.After(terminated) {
			o.slowSince = time.Time{}
			o.trusted = true
		}
	}
}

// isCutShort reports whether a slow rewrite has ended with a file that is shorter than the version before, and that
// isn't complete JSON.
func (r *rewrites) isCutShort(file *fileset.File, old fileset.Contents) bool {
	o := r.open[file.Path]
	return o != nil && !o.slowSince.IsZero() && file.Size() < old.Size() && !isJSON(file.Contents)
}

// judge decides what the cut does with a version of a file that it has just read.
func (c *cut) judge(v version) verdict {
	old := c.set.Contents(v.Path)
	at := c.location(v.Path)
	database := isDatabase(v.File, at)
	c.watcher.ignoreCloses(v.Path, database)
	if slices.Contains(c.unrepaired, v.Path) {
		return keep
	}
	if v.committed || isIdleJournal(v.File, at) {
		return omit
	}
	// SQLite recovers its own files from any moment, and a log only grows.
	isJournal := databaseOf(v.Path) != v.Path || isSuperJournal(v.Path)
	if database || isJournal || isLog(v.Path) {
		c.rewrites.forget(v.Path)
		return take
	}
	if v.open {
		return c.rewrites.judgeOpen(v, old, c.began)
	}
	return c.judgeClosed(v.File, old)
}

// judgeClosed judges a file that nobody has open for writing. If it looks incomplete, its writer may just have died.
func (c *cut) judgeClosed(file *fileset.File, old fileset.Contents) verdict {
	if len(c.runs) > 0 && c.rewrites.looksIncomplete(file, old) {
		if c.rewrites.inDoubt(file) && !c.runs.ending() {
			return retry
		}
		if c.runs.ending() {
			return keep // run.Close learns whether the program was killed, and has the file repaired if so
		}
	}
	c.rewrites.forget(file.Path)
	return take
}

// looksIncomplete reports whether a closed file is visibly half written, or has been cut short by a slow rewrite.
func (r *rewrites) looksIncomplete(file *fileset.File, old fileset.Contents) bool {
	return isTorn(file, old) || r.isCutShort(file, old)
}

// inDoubt reports whether a closed file that looks incomplete may still turn out to be the work of a dead writer. The
// doubt ends when the writer's death would be known by now, or when the writer has given the file other contents.
func (r *rewrites) inDoubt(file *fileset.File) bool {
	d, known := r.doubts[file.Path]
	if !known {
		d = doubt{time.Now(), file.Sum()}
		r.doubts[file.Path] = d
	}
	wasWrittenAgain := d.sum != file.Sum() && file.Size() != 0
	return time.Since(d.since) < r.times.stalled && !wasWrittenAgain
}

// judgeOpen judges a file that is open for writing. old is the version before, and began is when the cut began.
func (r *rewrites) judgeOpen(v version, old fileset.Contents, began time.Time) verdict {
	file := v.File
	o := r.openingOf(v.File)
	now := time.Now()
	torn := isOpenFileTorn(v, old)
	if !torn && o.needsNoClose(file, old) {
		*o = opening{held: o.held, stalled: o.stalled}
		delete(r.doubts, file.Path)
		return take
	}
	o.observe(now, file.Size(), torn || file.Size() < old.Size())
	patience := r.times.stalled
	if torn && r.stalls[file.Path] { // a program that has stalled here before will probably do so each time
		patience /= 10
	}
	rewriteGoesOn := o.truncated && now.Sub(o.grew) < patience && now.Sub(o.since) < r.times.rewrite
	switch {
	case rewriteGoesOn:
		return retry
	case torn:
		o.stalled = true
		r.stalls[file.Path] = true
		return keep
	case now.Sub(o.since) >= r.times.open:
		*o = opening{held: true}
		return take
	}
	// The file hasn't been open for long, and may be closed soon. But a cut that has waited for long takes a file that
	// only grows, or one new file after another could hold it up for ever.
	cutHasWaitedLong := now.Sub(began) >= r.times.open
	isReopenedNewFile := o.again && old.Size() == 0
	if cutHasWaitedLong && file.HasPrefix(old) && !isReopenedNewFile {
		return take
	}
	return retry
}

// isOpenFileTorn reports whether a file that is open for writing is visibly half written.
func isOpenFileTorn(v version, old fileset.Contents) bool {
	shouldHaveContents := v.emptied || old.Size() > 0 || isDocument(v.Path)
	if v.Size() == 0 && shouldHaveContents {
		return true
	}
	if isTorn(v.File, old) {
		return true
	}
	return old.Size() == 0 && isUnfinishedJSON(v.File)
}

// needsNoClose reports whether an open file that isn't torn can be taken at once: the program keeps it open, hasn't
// changed it, or has written complete JSON.
func (o *opening) needsNoClose(file *fileset.File, old fileset.Contents) bool {
	unchanged := file.Size() > 0 && file.Sum() == old.Sum() && !o.truncated
	return o.held || unchanged || isJSON(file.Contents)
}

// openingOf returns the record of a file that is open for writing. It begins a new record if the file has been closed
// since the last one.
func (r *rewrites) openingOf(file *fileset.File) *opening {
	o := r.open[file.Path]
	switch {
	case o == nil:
		o = &opening{}
		r.open[file.Path] = o
	// A close is reported a moment before it is complete. So if the size is unchanged, this may still be the same
	// opening, and slowSince is kept.
	case o.closed:
		if o.size != file.Size() {
			o.slowSince = time.Time{}
		}
		*o = opening{again: true, slowSince: o.slowSince, stalled: o.stalled}
	}
	return o
}

// observe records one reading of the open file.
func (o *opening) observe(now time.Time, size int64, truncated bool) {
	if o.since.IsZero() {
		o.since = now
		o.grew = now
	}
	wasEmptiedAgain := size == 0 && o.size > 0
	if size > o.size || wasEmptiedAgain {
		o.grew = now
	}
	o.size = size
	o.truncated = o.truncated || truncated
	if o.slowSince.IsZero() && o.truncated && now.Sub(o.since) >= slowRewrite {
		o.slowSince = o.since
	}
}
