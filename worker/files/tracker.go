package files

import (
	"os"
	"strings"
	"sync"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// A cut is a consistent reading of the worker's files, and the watcher gives it inotify's events. The watcher handles
// them in passes: each pass empties the kernel's queue once. An event is handled some time after it happened, so SQLite
// may be a transaction further by then. The checks in this file notice when that may have misled a tracker.

// maxTransactions is how many transactions a tracker collects before it gives up. That bounds its memory while nobody
// reads the database.
const maxTransactions = 100_000

// tracker knows which parts of a large SQLite database have been written since it was last read, so that only those
// have to be read again. inotify doesn't say where a file was written, but each transaction's rollback journal does.
// The tracker relies on each transaction causing these events, in this order:
//
//	journal created, journal written ..., database written ..., journal removed
//
// After any other order, it no longer knows, and the whole database is compared. docs/design/files.md has the reasons.
// The watcher's lock guards a tracker.
type tracker struct {
	at      string          // where the database is on the disk
	closing *sync.WaitGroup // the goroutines that close journals
	last    reading         // only cuts use this field, and without the lock
	written *writes         // where the database has been written since the last read; nil if that is unknown
	current *transaction    // nil if no journal accounts for a write now
}

// transaction is the transaction whose journal exists at the moment.
type transaction struct {
	journal *os.File // is kept open, so that it can still be read after SQLite has removed it
	pass    uint64   // the watcher's pass in which the journal was opened
	writes  *writes  // what the journal says; nil until the database is written
	addedTo *writes  // the value of tracker.written to which writes was last added
}

// endTransaction drops the current transaction. It closes the journal in the background: closing a removed file frees
// its blocks, which can take so long that the next journal would be missed.
func (t *tracker) endTransaction() {
	if x := t.current; x != nil {
		t.closing.Go(func() { _ = x.journal.Close() }) // it was only read
		t.current = nil
	}
}

// isWriting reports whether the current transaction has begun to write the database.
func (t *tracker) isWriting() bool { return t.current != nil && t.current.writes != nil }

// noteWrite handles a write to the database. It adds what the current journal says to t.written. If no complete journal
// accounts for the write, t.written becomes unknown.
func (t *tracker) noteWrite() {
	x := t.current
	if x != nil && x.writes == nil {
		x.writes = readJournal(x.journal)
	}
	hasTooMany := t.written != nil && len(t.written.counters) > maxTransactions // one counter for each transaction
	switch {
	case !t.isWriting(), hasTooMany:
		t.written = nil
		t.endTransaction()
	case t.written != nil && x.addedTo != t.written: // add them once, and again after a read has begun a new t.written
		t.written.add(x.writes)
		x.addedTo = t.written
	}
}

// track returns where a database has been written since the last call, or nil if that is unknown. The first call begins
// to track the database. The caller keeps last up to date with the version that it reads.
func (w *watcher) track(path, at string) (written *writes, last *reading) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.drain()
	t := w.trackers[path]
	if t == nil || t.at != at {
		w.untrack(path)
		t = &tracker{at: at, closing: &w.closing}
		w.trackers[path] = t
		// From now on events are handled as they arrive, since a journal exists only for milliseconds.
		w.queue.notify(func() { w.count() })
	}
	written = t.written
	t.written = newWrites()
	return written, &t.last
}

// untrack forgets the databases at and below a path.
func (w *watcher) untrack(path string) {
	for database, t := range w.trackers {
		if fileset.Within(database, path) {
			t.endTransaction()
			delete(w.trackers, database)
		}
	}
}

// noteForTrackers passes an event on to the tracker of the database or the journal at path.
func (w *watcher) noteForTrackers(path string, kind eventKind) {
	if database, ok := strings.CutSuffix(path, "-journal"); ok && w.trackers[database] != nil {
		w.noteJournal(database, kind)
	}
	if kind != written && kind != closed { // the file, or a folder above it, may have been replaced
		w.untrack(path)
		return
	}
	t := w.trackers[path]
	if t == nil {
		return
	}
	switch {
	case kind == written:
		t.noteWrite()
	case t.isWriting():
		// SQLite doesn't close a database in the middle of a commit. So its process has died, or another program has
		// written the file.
		w.distrust(path)
	}
}

// noteJournal handles an event of a tracked database's journal.
func (w *watcher) noteJournal(database string, kind eventKind) {
	t := w.trackers[database]
	switch kind {
	case closed, touched: // neither changes the journal
	case written:
		if t.isWriting() { // the journal may be being reused for another transaction
			w.distrust(database)
		}
	default: // the journal was created, removed or replaced
		// If the removal is seen in the pass that opened the journal, or in the next, the journal may have been gone
		// before it was opened. What was opened would then be the journal of the next transaction.
		if t.isWriting() && w.pass <= t.current.pass+1 {
			w.distrust(database)
		}
		t.endTransaction()
	}
	if kind != created {
		return
	}
	if journal, err := os.OpenFile(t.at+"-journal", readFlags, 0); err == nil {
		t.current = &transaction{journal: journal, pass: w.pass}
		w.opened = true
	}
}

// distrust has the whole database compared at the next cut, even if a cut has read it since its last write.
func (w *watcher) distrust(database string) {
	t := w.trackers[database]
	t.written = nil
	t.endTransaction()
	w.noteChange(database, false)
}
