package consensus

import (
	"math"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// parallelLog lets the leader sync entries to its disk while its followers sync theirs (Ongaro's thesis, section
// 10.2.1). Raft by itself sends an entry only after its own sync, so that a commit takes two syncs in a row.
//
// StoreLogs returns before the sync, although raft counts the leader's copy as durable from then on. That is harmless
// as long as a commit also needs a follower's response, because wire.appendPortion holds that response back until the
// leader's copy is durable.
//
// Invariant: at most one append is under way, and every other write begins after that append has ended.
type parallelLog struct {
	raft.LogStore
	// needsFollower reports whether this node leads, and is no majority by itself.
	needsFollower func() bool
	// last is the newest append that ran in the background, or nil.
	last atomic.Pointer[backgroundAppend]
}

// backgroundAppend is an append that raft hasn't waited for.
type backgroundAppend struct {
	first uint64
	// done is closed when err is final.
	done chan struct{}
	err  error
}

// durable waits until the stored entries up to an index are on the disk.
func (l *parallelLog) durable(index uint64) error {
	a := l.last.Load()
	if a == nil || index < a.first {
		return nil
	}
	<-a.done
	return a.err
}

// wait waits until no append is under way.
func (l *parallelLog) wait() error { return l.durable(math.MaxUint64) }

// StoreLog appends one entry.
func (l *parallelLog) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

// StoreLogs appends entries. On a leader the append runs in the background, and the next call returns its error.
func (l *parallelLog) StoreLogs(logs []*raft.Log) error {
	if err := l.wait(); err != nil {
		return err
	}
	// A new configuration may make this node a majority by itself.
	configures := slices.ContainsFunc(logs, func(e *raft.Log) bool { return e.Type == raft.LogConfiguration })
	if len(logs) == 0 || configures || !l.needsFollower() {
		return l.LogStore.StoreLogs(logs)
	}
	a := &backgroundAppend{first: logs[0].Index, done: make(chan struct{})}
	l.last.Store(a)
	go func() {
		defer close(a.done)
		a.err = l.LogStore.StoreLogs(logs)
	}()
	return nil
}

// GetLog reads one entry.
func (l *parallelLog) GetLog(index uint64, out *raft.Log) error {
	if err := l.durable(index); err != nil {
		return err
	}
	return l.LogStore.GetLog(index, out)
}

// LastIndex returns the last index, 0 for none.
func (l *parallelLog) LastIndex() (uint64, error) {
	if err := l.wait(); err != nil {
		return 0, err
	}
	return l.LogStore.LastIndex()
}

// DeleteRange deletes entries, both ends included.
func (l *parallelLog) DeleteRange(lo, hi uint64) error {
	if err := l.wait(); err != nil {
		return err
	}
	return l.LogStore.DeleteRange(lo, hi)
}

// needsFollower reports whether this node leads, and another node votes.
func (r *Raft) needsFollower() bool {
	rf := r.live.Load()
	if rf == nil || rf.State() != raft.Leader {
		return false
	}
	return slices.ContainsFunc(rf.GetConfiguration().Configuration().Servers, func(s raft.Server) bool {
		return s.Suffrage == raft.Voter && s.ID != raft.ServerID(r.opts.ID)
	})
}
