package files

import (
	"os"
	"strings"
	"sync"

	"github.com/botnode/botnode/internal/fileset"
)

// maxTransactions bounds a tracker's memory while no cuts are taken.
const maxTransactions = 100_000

// tracker knows where a database has been written since it was last read, as long as each transaction's events are:
//
//	journal created, journal written ..., database written ..., journal removed
//
// docs/design/files.md has the reasons. The watcher's lock guards it.
type tracker struct {
	at      string
	closing *sync.WaitGroup
	last    reading      // only cuts use it, without the lock
	written *writes      // nil if that is unknown
	current *transaction // nil if no journal accounts for a write now
}

type transaction struct {
	journal *os.File // it can still be read when SQLite has removed it
	pass    uint64   // the watcher's, in which journal was opened
	writes  *writes  // nil until the database is written
	addedTo *writes
}

// endTransaction doesn't wait for the close, which frees a removed journal's blocks. That can take as long as the next
// journal exists.
func (t *tracker) endTransaction() {
	if x := t.current; x != nil {
		t.closing.Go(func() { _ = x.journal.Close() }) // it was only read
		t.current = nil
	}
}

func (t *tracker) isWriting() bool { return t.current != nil && t.current.writes != nil }

func (t *tracker) noteWrite() {
	x := t.current
	if x != nil && x.writes == nil {
		x.writes = readJournal(x.journal)
	}
	switch {
	case !t.isWriting(), t.written != nil && len(t.written.counters) > maxTransactions:
		t.written = nil
		t.endTransaction()
	case t.written != nil && x.addedTo != t.written:
		t.written.add(x.writes)
		x.addedTo = t.written
	}
}

// track returns where a database has been written since the last call, or nil if that is unknown.
func (w *watcher) track(path, at string) (written *writes, last *reading) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.drain()
	t := w.trackers[path]
	if t == nil || t.at != at {
		w.untrack(path)
		t = &tracker{at: at, closing: &w.closing}
		w.trackers[path] = t
		w.queue.notify(func() { w.count() }) // a journal exists only for milliseconds
	}
	written, t.written = t.written, newWrites()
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

func (w *watcher) noteForTrackers(path string, kind eventKind) {
	if database, ok := strings.CutSuffix(path, "-journal"); ok && w.trackers[database] != nil {
		w.noteJournal(database, kind)
	}
	switch t := w.trackers[path]; {
	case kind != written && kind != closed:
		w.untrack(path)
	case t == nil:
	case kind == written:
		t.noteWrite()
	case t.isWriting(): // SQLite doesn't close it now, so its process has died, or another program has written
		w.distrust(path)
	}
}

func (w *watcher) noteJournal(database string, kind eventKind) {
	t := w.trackers[database]
	switch kind {
	case closed, touched:
	case written:
		if t.isWriting() { // it may be used for another transaction
			w.distrust(database)
		}
	default:
		if t.isWriting() && w.pass <= t.current.pass+1 { // it may have been gone already, and its successor opened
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

// distrust has a database compared in full, even if a cut has read it since its last write.
func (w *watcher) distrust(database string) {
	t := w.trackers[database]
	t.written = nil
	t.endTransaction()
	w.noteChange(database, false)
}
