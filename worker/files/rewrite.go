package files

import (
	"maps"
	"slices"
	"time"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// Many programs save a file by emptying it and writing it again. A cut, which is a consistent reading of the worker's
// files, must not take such a file half written. But it must not wait for ever either, because the bot's answers wait
// with it. This file decides between the two. docs/design/files.md has the cases, under "Half-written files".
//
// Say that a cut finds data.json open for writing, and "torn": visibly half written, such as empty, or with broken
// JSON. The cut reads the file again and again, and one of three things happens. Usually the file becomes complete, and
// the cut takes it. Or the writer stops making progress, and the cut keeps the version before, called old. Or the file
// is closed while it is still torn. The writer may then have died, since a death closes files too. So the file is "in
// doubt" for a moment, and is taken only if the program lives on.
//
// If an open file isn't torn, the cut may have no way to tell whether it is complete. It then waits a short time for
// the close. If none comes, the file counts as "held" open for good, and cuts take it as it is from then on. But if the
// file has shrunk, cuts keep the version before for as long as a rewrite may last.

// verdict is what a cut does with the version of a file that it has just read.
type verdict int

const (
	take       verdict = iota // the cut takes this version
	retry                     // the file may be half written, so the cut reads it again
	keep                      // the file is half written and waiting doesn't help, so the cut keeps the version before
	keepForNow                // as keep, but the file may be complete, so the next cut reads it again
	omit                      // the cut leaves the file out, since it is a journal that SQLite doesn't need
)

// slowRewrite is the duration from which a rewrite counts as slow. If a slow rewrite leaves the file shorter than
// before, the writer may have died in the middle. A fast rewrite isn't suspected of that, since a death is unlikely to
// fall into so short a time.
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
	// These fields follow the writer's progress.
	since     time.Time // when a cut first saw the file open
	grew      time.Time // when a cut last saw the writer make progress
	size      int64     // at the last reading
	truncated bool      // the file has been shorter than the version before, or visibly incomplete
	slowSince time.Time // when the rewrite began, if it has turned out to be slow; zero otherwise

	// These fields say why cuts no longer wait for the close.
	stalled bool // the file has stayed incomplete for too long
	held    bool // the program keeps the file open

	closed  bool // the watcher has reported the close
	again   bool // this opening has followed another one at once
	trusted bool // the rewrite was slow, but is a save after SIGTERM: see trustSaves
}

// noteComplete forgets the writer's progress, once the open file has been taken as complete. It keeps what was learned
// about the program: whether it holds the file open, and whether it has stalled.
func (o *opening) noteComplete() { *o = opening{held: o.held, stalled: o.stalled} }

// noteHeld records that the program keeps the file open for good. No rewrite is under way, so all else is forgotten.
func (o *opening) noteHeld() { *o = opening{held: true} }

// noteReopened begins the record anew for a file that was closed, and is open again with the given size.
func (o *opening) noteReopened(size int64) {
	// A close is reported a moment before it is complete. So if the size is unchanged, this may still be the same
	// opening, and slowSince is kept.
	if o.size != size {
		o.slowSince = time.Time{}
	}
	*o = opening{again: true, slowSince: o.slowSince, stalled: o.stalled}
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

// trustSaves is called when a program has ended. Many programs save their files when they get SIGTERM. The signal can't
// have interrupted a rewrite that began after it, so trustSaves marks such a rewrite as complete even if it was slow.
// terminated is when the signal was sent, or zero if the program didn't end by itself after one.
//
// The exit status can't tell whether the save has succeeded: a shell dies of the signal, and many handlers raise it
// again. So if a trusted save has made the file shorter, repair stores the version before in the folder botnode-aside,
// where the operator can find it.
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
	if slices.Contains(c.unrepaired, v.Path) { // the file is known to be half written, and couldn't be restored
		return keep
	}
	// Two kinds of SQLite's journals have nothing to roll back: one whose transaction has committed (superjournal.go),
	// and one whose transaction hasn't written the database yet.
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
	if isCutOffByDisk(file, old, c.location(file.Path)) {
		return keep // the write has failed, even if the program lives on
	}
	// c.runs are the running instances of the program. If there is none, no writer can just have died.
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
		o.noteComplete()
		delete(r.doubts, file.Path)
		return take
	}
	o.observe(now, file.Size(), torn || file.Size() < old.Size())
	patience := r.times.stalled
	if r.stalls[file.Path] { // a program that has stalled here before will probably do so each time
		patience /= 10
	}
	// The cut waits for a rewrite as long as the last progress is recent, and the whole rewrite hasn't taken too long.
	rewriteGoesOn := o.truncated && now.Sub(o.grew) < patience && now.Sub(o.since) < r.times.rewrite
	switch {
	case rewriteGoesOn:
		return retry
	case torn: // the writer has stalled
		o.stalled = true
		r.stalls[file.Path] = true
		return keep
	case o.truncated && now.Sub(o.since) < r.times.rewrite: // it has stalled, or keeps the emptied file open for good
		o.stalled = true
		r.stalls[file.Path] = true
		return keepForNow
	case now.Sub(o.since) >= r.times.open: // the file isn't torn, and has been open for long
		o.noteHeld()
		return take
	}
	// The file hasn't been open for long, and may be closed soon. But a cut that has waited for long takes a file that
	// only grows, or one new file after another could hold it up for ever.
	//
	// A file without an earlier version always seems to have only grown. If such a file has already been closed and
	// opened again, the program may be rewriting it, so the cut goes on waiting.
	cutHasWaitedLong := now.Sub(began) >= r.times.open
	isReopenedNewFile := o.again && old.Size() == 0
	if cutHasWaitedLong && file.HasPrefix(old) && !isReopenedNewFile {
		return take
	}
	return retry
}

// isOpenFileTorn reports whether a file that is open for writing is visibly half written.
func isOpenFileTorn(v version, old fileset.Contents) bool {
	// v.emptied means that the program has just emptied the file, and hasn't closed it since.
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
	case o.closed:
		o.noteReopened(file.Size())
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
