package consensus

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// guard watches raft's writes to the disk.
//
// Raft's heartbeats don't need the disk, so a leader whose disk hangs would keep leading and commit nothing. The guard
// calls fatal, which ends the process, if a write fails, takes longer than limit, or reports success but is missing
// afterwards. No further write is allowed then, because after a failed fsync a successful one doesn't prove that the
// data is on disk.
type guard struct {
	limit time.Duration
	fatal func(error)
	// isNeeded reports whether the cluster can't do without this node. A write then has no limit: a new process would
	// wait for the same disk, and the bot would have lost its own process for nothing.
	isNeeded func() bool
	// failed holds the first failure, once there is one.
	failed atomic.Pointer[error]
	once   sync.Once
}

func newGuard(limit time.Duration, fatal func(error)) *guard {
	return &guard{limit: limit, fatal: fatal, isNeeded: func() bool { return false }}
}

// fail returns the error of a failed operation. At the first failure it also blocks all later writes, and calls fatal.
func (g *guard) fail(op string, cause error) error {
	err := fmt.Errorf("%w: %s: %w", ErrStore, op, cause)
	g.once.Do(func() {
		g.failed.Store(&err)
		g.fatal(err)
	})
	return err
}

var errStuck = errors.New("disk write timed out")

// write runs one write under the guard.
func (g *guard) write(op string, f func() error) error {
	if err := g.failed.Load(); err != nil {
		return *err
	}
	w := newWatch(g.limit, g.isNeeded, func() {
		_ = g.fail(op, fmt.Errorf("%w: not finished after %v", errStuck, g.limit))
	})
	defer w.stop()
	if err := f(); err != nil {
		return g.fail(op, err)
	}
	if err := g.failed.Load(); err != nil {
		return *err // the write has returned after all, but the guard had already failed it
	}
	return nil
}

// watchSteps is the number of steps into which a watch divides its limit.
const watchSteps = 10

// watch calls late once the process has been running for the time limit. A stopped process (SIGSTOP, a suspended
// machine) resumes with its clock far ahead, although its write had no chance to finish. So the limit is counted in
// consecutive steps, and a pause of the process costs only one step.
type watch struct {
	step time.Duration
	// isExcused is asked once the limit is over, and again after each further step. While it is true, late is put off.
	isExcused func() bool
	late      func()

	mu    sync.Mutex // guards what follows
	timer *time.Timer
	left  int // steps until late is called; 0 once fired or stopped
}

func newWatch(limit time.Duration, isExcused func() bool, late func()) *watch {
	w := &watch{step: limit / watchSteps, isExcused: isExcused, late: late, left: watchSteps}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer = time.AfterFunc(w.step, w.tick)
	return w
}

// tick ends a step.
func (w *watch) tick() {
	w.mu.Lock()
	if w.left == 0 {
		w.mu.Unlock()
		return
	}
	if w.left > 1 || !w.isExcused() {
		w.left--
	}
	late := w.left == 0
	if !late {
		w.timer.Reset(w.step)
	}
	w.mu.Unlock()
	if late {
		w.late()
	}
}

func (w *watch) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.left = 0
	w.timer.Stop()
}

// guardedLog is a log store under a guard.
type guardedLog struct {
	guard *guard
	inner raft.LogStore
	// stored is called after every durable append.
	stored func(entries int, bytes int64, took time.Duration)
	// applied returns the index of the last applied entry. It may be nil.
	applied func() uint64
}

// FirstIndex returns the first index, 0 for none.
func (l *guardedLog) FirstIndex() (uint64, error) {
	i, err := l.inner.FirstIndex()
	if err != nil {
		return 0, l.guard.fail("first index", err)
	}
	return i, nil
}

// LastIndex returns the last index, 0 for none.
func (l *guardedLog) LastIndex() (uint64, error) {
	i, err := l.inner.LastIndex()
	if err != nil {
		return 0, l.guard.fail("last index", err)
	}
	return i, nil
}

// GetLog reads one entry. An entry that isn't there is no failure: raft asks for some that were compacted.
func (l *guardedLog) GetLog(index uint64, out *raft.Log) error {
	err := l.inner.GetLog(index, out)
	if err != nil && !errors.Is(err, raft.ErrLogNotFound) {
		return l.guard.fail("read", err)
	}
	return err
}

// StoreLog appends one entry.
func (l *guardedLog) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

// StoreLogs appends entries, and checks that the last of them is there.
func (l *guardedLog) StoreLogs(logs []*raft.Log) error {
	if len(logs) == 0 {
		return nil
	}
	start := time.Now()
	err := l.guard.write("append", func() error {
		if err := l.inner.StoreLogs(logs); err != nil {
			return err
		}
		return l.landed(logs[len(logs)-1].Index)
	})
	if err != nil {
		return err
	}
	var bytes int64
	for _, e := range logs {
		bytes += int64(len(e.Data))
	}
	l.stored(len(logs), bytes, time.Since(start))
	return nil
}

// landed checks that the log ends with the entry that was just written.
func (l *guardedLog) landed(want uint64) error {
	last, err := l.inner.LastIndex()
	if err != nil {
		return err
	}
	if last != want {
		return fmt.Errorf("incomplete write to the Raft log: the last stored index is %d, expected %d", last, want)
	}
	return nil
}

// DeleteRange deletes entries, both ends included.
func (l *guardedLog) DeleteRange(lo, hi uint64) error {
	first, err := l.FirstIndex()
	if err != nil {
		return err
	}
	// A truncation has to be one write: a crash between two steps would leave a gap after the snapshot.
	isCompaction := l.applied != nil && hi <= l.applied()
	for isCompaction && first > 0 && hi >= first+maxDeleted {
		lo = first + maxDeleted
		if err := l.delete(first, lo-1); err != nil {
			return err
		}
		if first, err = l.FirstIndex(); err != nil {
			return err
		}
	}
	return l.delete(lo, hi)
}

// maxDeleted is how many entries one write deletes in a compaction of the log. raft-boltdb reads each entry that it
// deletes. So a whole compaction in one write would hold up the appends, and could pass the guard's limit on a disk
// that works.
const maxDeleted = 4096

func (l *guardedLog) delete(lo, hi uint64) error {
	return l.guard.write("delete", func() error { return l.inner.DeleteRange(lo, hi) })
}

// guardedStable is a store for the term and the vote under a guard.
type guardedStable struct {
	guard *guard
	inner raft.StableStore
}

var _ raft.StableStore = (*guardedStable)(nil)

// Set stores a value.
func (s *guardedStable) Set(key, val []byte) error {
	return s.guard.write("set", func() error { return s.inner.Set(key, val) })
}

// SetUint64 stores a number.
func (s *guardedStable) SetUint64(key []byte, val uint64) error {
	return s.guard.write("set", func() error { return s.inner.SetUint64(key, val) })
}

// Get reads a value. Raft compares the text of "not found", so errors pass unchanged.
func (s *guardedStable) Get(key []byte) ([]byte, error) { return s.inner.Get(key) }

// GetUint64 reads a number.
func (s *guardedStable) GetUint64(key []byte) (uint64, error) { return s.inner.GetUint64(key) }
