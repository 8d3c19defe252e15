package files

import (
	"maps"
	"slices"
	"time"

	"github.com/botnode/botnode/internal/fileset"
)

// verdict is what a cut does with a version of a file.
type verdict int

const (
	take  verdict = iota
	retry         // it may be half written: look again
	keep          // it is, and waiting doesn't help: the cut has the version before
	omit          // the cut needs no such file
)

// slowRewrite is how long a rewrite must have been seen for its close to be doubted.
const slowRewrite = 50 * time.Millisecond

// rewrites remembers the files that may be half written, by path.
type rewrites struct {
	times  times
	open   map[string]*opening
	doubts map[string]doubt
	stalls map[string]bool // its last rewrite has stalled, as when a program awaits an answer in the middle
}

// opening is the time from a file's open to its close.
type opening struct {
	since, grew time.Time
	size        int64
	truncated   bool      // it has been shorter than the version before, or torn
	slowSince   time.Time // its beginning, once that has lasted for slowRewrite
	stalled     bool
	held        bool // the program keeps it open, so no close is to be waited for
	closed      bool
	trusted     bool // see trustSaves
	again       bool // it follows another one at once
}

// doubt is a version that may have been closed by its writer's death.
type doubt struct {
	since time.Time
	sum   fileset.Sum
}

func newRewrites(t times) rewrites {
	return rewrites{t, map[string]*opening{}, map[string]doubt{}, map[string]bool{}}
}

func (r *rewrites) noteClose(path string) {
	if o := r.open[path]; o != nil {
		o.closed = true
	}
}

func (r *rewrites) forget(path string) {
	if o := r.open[path]; o == nil || !o.stalled {
		delete(r.stalls, path)
	}
	delete(r.open, path)
	delete(r.doubts, path)
}

func (r *rewrites) doubted() []string { return slices.Collect(maps.Keys(r.doubts)) }

// trustSaves takes the slow rewrites that followed SIGTERM for complete: the signal can't have interrupted them. The
// exit status doesn't show that, since a shell dies of the signal, and many handlers raise it again. But the handler
// may have failed, so repair puts the version before aside.
func (r *rewrites) trustSaves(terminated time.Time) {
	for _, o := range r.open {
		if !terminated.IsZero() && o.slowSince.After(terminated) {
			o.slowSince = time.Time{}
			o.trusted = true
		}
	}
}

// isCutShort reports whether a rewrite that was seen under way has ended below the size of the version before.
func (r *rewrites) isCutShort(file *fileset.File, old fileset.Contents) bool {
	o := r.open[file.Path]
	return o != nil && !o.slowSince.IsZero() && file.Size() < old.Size() && !isJSON(file.Contents)
}

func (c *cut) judge(v version) verdict {
	old := c.set.Contents(v.Path)
	at := c.location(v.Path)
	database := isDatabase(v.File, at)
	c.watcher.ignoreCloses(v.Path, database)
	switch {
	case slices.Contains(c.unrepaired, v.Path):
		return keep
	case v.committed, isIdleJournal(v.File, at):
		return omit
	case database, databaseOf(v.Path) != v.Path, isSuperJournal(v.Path), isLog(v.Path):
	case v.open:
		return c.rewrites.judgeOpen(v, old, c.began)
	case len(c.runs) == 0 || !isTorn(v.File, old) && !c.rewrites.isCutShort(v.File, old):
	case c.rewrites.inDoubt(v.File) && !c.runs.ending():
		return retry
	case c.runs.ending():
		return keep // Close knows whether the program was killed
	}
	c.rewrites.forget(v.Path)
	return take
}

// inDoubt is true until the writer's death would be known, or it has written the file once more.
func (r *rewrites) inDoubt(file *fileset.File) bool {
	d, known := r.doubts[file.Path]
	if !known {
		d = doubt{time.Now(), file.Sum()}
		r.doubts[file.Path] = d
	}
	return time.Since(d.since) < r.times.stalled && (d.sum == file.Sum() || file.Size() == 0)
}

// judgeOpen judges a file that is open for writing, for a cut that began at some time.
func (r *rewrites) judgeOpen(v version, old fileset.Contents, began time.Time) verdict {
	file := v.File
	o := r.openingOf(v.File)
	now := time.Now()
	emptied := file.Size() == 0 && (v.emptied || old.Size() > 0 || isDocument(file.Path))
	torn := emptied || isTorn(file, old) || old.Size() == 0 && isUnfinishedJSON(file)
	unchanged := file.Size() > 0 && file.Sum() == old.Sum() && !o.truncated
	if !torn && (o.held || unchanged || isJSON(file.Contents)) {
		*o = opening{held: o.held, stalled: o.stalled}
		delete(r.doubts, file.Path)
		return take
	}
	o.observe(now, file.Size(), torn || file.Size() < old.Size())
	patience := r.times.stalled
	if torn && r.stalls[file.Path] {
		patience /= 10
	}
	switch {
	case o.truncated && now.Sub(o.grew) < patience && now.Sub(o.since) < r.times.rewrite:
		return retry
	case torn:
		o.stalled = true
		r.stalls[file.Path] = true
		return keep
	case now.Sub(o.since) >= r.times.open:
		*o = opening{held: true}
	case now.Sub(began) < r.times.open, !file.HasPrefix(old), o.again && old.Size() == 0:
		return retry
	}
	return take // it only grows. One new file after another must not hold a cut for ever
}

func (r *rewrites) openingOf(file *fileset.File) *opening {
	o := r.open[file.Path]
	switch {
	case o == nil:
		o = &opening{}
		r.open[file.Path] = o
	case o.closed: // a close is reported a moment before it is complete, so this may still be the same one
		if o.size != file.Size() {
			o.slowSince = time.Time{}
		}
		*o = opening{again: true, slowSince: o.slowSince, stalled: o.stalled}
	}
	return o
}

func (o *opening) observe(now time.Time, size int64, truncated bool) {
	if o.since.IsZero() {
		o.since = now
		o.grew = now
	}
	if size > o.size || size == 0 && o.size > 0 {
		o.grew = now
	}
	o.size = size
	o.truncated = o.truncated || truncated
	if o.slowSince.IsZero() && o.truncated && now.Sub(o.since) >= slowRewrite {
		o.slowSince = o.since
	}
}
