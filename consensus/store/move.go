package store

import (
	"errors"
	"math"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/internal/storage/durable"
)

const (
	// copySuffix marks a copy of the log that is incomplete or not yet in force.
	copySuffix = ".new"
	// leftSuffix marks a log that its copy replaces. While such a log exists, the copy is in force.
	leftSuffix = ".old"
)

// moveTo moves the log into new files of the store k. It first writes a complete, durable copy. It then renames the old
// log, which puts the copy in force. The next start undoes a move that was interrupted before the rename, and finishes
// a move that was interrupted after it (finishMove).
//
// The log may be in use. Appends wait only while the uncommitted entries are copied and the files are exchanged.
func (l *checkedLog) moveTo(k Kind) error {
	to, err := openEngine(k, filepath.Join(l.o.Dir, fileOf(k)+copySuffix), l.o)
	if err != nil {
		return err
	}
	c := &logCopy{from: l, to: to}
	if err := c.extend(l.commit()); err != nil {
		return errors.Join(err, to.Close())
	}
	if err := l.switchTo(c, k); err != nil {
		return err
	}
	return finishMove(l.o.Dir)
}

// switchTo completes and closes a copy, and puts it in force. If that fails halfway, the log stays closed.
func (l *checkedLog) switchTo(c *logCopy, k Kind) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := errors.Join(c.extend(math.MaxUint64), c.to.Close()); err != nil {
		return err
	}
	l.moving.Lock()
	defer l.moving.Unlock()
	old := filepath.Join(l.o.Dir, fileOf(l.kind))
	next := filepath.Join(l.o.Dir, fileOf(k))
	if err := l.engine.Close(); err != nil {
		return err
	}
	if err := durable.Rename(old, old+leftSuffix); err != nil {
		return err
	}
	if err := durable.Rename(next+copySuffix, next); err != nil {
		return err
	}
	opened, err := openEngine(k, next, l.o)
	if err == nil {
		l.engine = opened
	}
	return err
}

// finishMove finishes or undoes an interrupted move.
func finishMove(dir string) error {
	for _, k := range Kinds {
		left := filepath.Join(dir, fileOf(k)+leftSuffix)
		if _, err := os.Stat(left); err != nil {
			if err = ignoreAbsent(err); err != nil {
				return err
			}
			continue
		}
		for _, to := range Kinds { // there is one copy at most
			log := filepath.Join(dir, fileOf(to))
			if err := ignoreAbsent(durable.Rename(log+copySuffix, log)); err != nil {
				return err
			}
		}
		if err := os.RemoveAll(left); err != nil {
			return err
		}
	}
	var errs []error
	for _, k := range Kinds {
		errs = append(errs, os.RemoveAll(filepath.Join(dir, fileOf(k)+copySuffix)))
	}
	return errors.Join(append(errs, durable.Sync(dir))...)
}

// fileOf names the file or the folder of a log.
func fileOf(k Kind) string {
	if k == Bolt {
		return boltFile
	}
	return walDir
}

// kindOf says where a directory keeps its log, if it has one.
func kindOf(dir string) (k Kind, known bool) {
	for _, k := range Kinds {
		if _, err := os.Stat(filepath.Join(dir, fileOf(k))); err == nil {
			return k, true
		}
	}
	return WAL, false
}

// copyBytes is about how much of a log is copied at a time.
const copyBytes = 4 << 20

// logCopy is a copy of a log that is being written.
type logCopy struct {
	from *checkedLog
	to   engine
	// first is the log's first index when the copy began, and next the index to copy next. Both are 0 until then.
	first, next uint64
}

// extend copies the entries up to an index. They are encrypted if new entries would be.
func (c *logCopy) extend(upTo uint64) error {
	first, err := c.from.FirstIndex()
	if err != nil {
		return err
	}
	last, err := c.from.LastIndex()
	if err != nil {
		return err
	}
	if c.next > 0 && first != c.first {
		return errOvertaken
	}
	last = min(last, upTo)
	if last == 0 || last < first {
		return nil
	}
	if c.next == 0 {
		c.first = first
		c.next = c.from.firstUseful(first)
	}
	var batch []*raft.Log
	for bytes := 0; c.next <= last; c.next++ {
		e := new(raft.Log)
		if err := c.from.GetLog(c.next, e); err != nil {
			return err
		}
		batch = append(batch, e)
		bytes += len(e.Data)
		if c.next == last || bytes >= copyBytes {
			if err := c.to.StoreLogs(c.from.encode(batch)); err != nil {
				return err
			}
			batch = nil
			bytes = 0
		}
	}
	return nil
}

// firstUseful returns the index after the last damaged entry that a snapshot covers, or first if there is none.
func (l *checkedLog) firstUseful(first uint64) uint64 {
	last, _ := l.LastIndex() // the caller has just read it
	for i := min(last, l.snapshot()); i >= first; i-- {
		if l.GetLog(i, new(raft.Log)) != nil {
			return i + 1
		}
	}
	return first
}
