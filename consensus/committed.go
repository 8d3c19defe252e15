package consensus

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/internal/base/varint"
)

// Raft promises that each leader has all committed entries, provided that no node forgets what it has stored. A machine
// that is restored from an image does forget. Together with a node that was away, it can elect a leader that lacks
// committed entries. The code in this file keeps such a leader from replacing the last copy of those entries.

// committedLog is a log store that refuses to truncate committed entries, and keeps the history of their terms.
type committedLog struct {
	raft.LogStore
	keeper *commitKeeper
}

// StoreLog appends one entry.
func (l committedLog) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

// StoreLogs appends entries.
func (l committedLog) StoreLogs(logs []*raft.Log) error {
	return l.LogStore.StoreLogs(l.keeper.history.stamped(logs))
}

// DeleteRange deletes entries, both ends included.
func (l committedLog) DeleteRange(lo, hi uint64) error {
	first, err := l.FirstIndex()
	if err != nil {
		return err
	}
	r := l.keeper.r
	isTruncation := first > 0 && (lo > first || lo > r.store.Snapshots.Reach())
	if !isTruncation {
		err = l.keeper.history.record(hi)
	} else if committed := max(r.fsm.applied.load(), r.store.Committed()); lo <= committed {
		err = l.keeper.stop(fmt.Errorf("%w: the leader has other entries from index %d on, and this node has "+
			"committed those up to %d", ErrContradicted, lo, committed))
	}
	if err != nil {
		return err
	}
	return l.LogStore.DeleteRange(lo, hi)
}

// commitKeeper asks a leader whether it has this node's last committed entry. Raft's own comparison of the logs isn't
// enough. A snapshot replaces the log without one, and two leaders that have the same term pass it.
type commitKeeper struct {
	r       *Raft
	history history
	// stopped holds the contradiction, once there is one.
	stopped atomic.Pointer[error]

	// The fields below belong to Raft.receive.

	// leader and term are those of the last request with entries.
	leader string
	term   uint64
	// hasCompared means that this leader has answered, or one of those that it succeeds term by term.
	hasCompared bool
}

// compareTimeout is how long a leader's first entries wait for its answer.
const compareTimeout = time.Second

// checkEntries fails if a leader's entries must be refused. It doesn't ask the direct successor of a leader that has
// answered, so that a failover takes no further round trip. If a leader doesn't answer, committedLog still guards the
// log.
func (k *commitKeeper) checkEntries(req *raft.AppendEntriesRequest) error {
	isNewLeader := req.Term != k.term || string(req.ID) != k.leader
	if isNewLeader && req.Term >= k.r.Term() {
		isSuccessor := k.hasCompared && req.Term == k.term+1
		k.leader = string(req.ID)
		k.term = req.Term
		k.hasCompared = isSuccessor || k.compare(req.RPCHeader, req.Term, compareTimeout) == nil
	}
	if err := k.stopped.Load(); err != nil {
		return *err
	}
	return nil
}

// checkSnapshot fails if a leader's snapshot must be refused, for now or for good.
func (k *commitKeeper) checkSnapshot(req *raft.InstallSnapshotRequest) error {
	if err := k.stopped.Load(); err != nil {
		return *err
	}
	return k.compare(req.RPCHeader, req.Term, k.r.opts.RPCTimeout)
}

// compare asks the leader of a term, and ends the process if that leader lacks this node's last committed entry. It
// returns nil if either of the two no longer knows that entry's term.
func (k *commitKeeper) compare(leader raft.RPCHeader, term uint64, timeout time.Duration) error {
	r := k.r
	index := r.store.Committed() // before the term is read, so that no later term has committed it
	if term < r.Term() || r.opts.Caller == nil {
		return nil // a deposed leader may lack what is committed, and raft refuses its request
	}
	own, known := k.history.find(index)
	if index == 0 || !known {
		return nil
	}
	ctx, cancel := context.WithTimeout(r.ctx, timeout)
	defer cancel()
	query := binary.AppendUvarint(binary.AppendUvarint([]byte{historyQuery}, term), index)
	answer, err := r.opts.Caller.Call(ctx, r.addrOf(string(leader.ID), string(leader.Addr)), query)
	if errors.Is(err, ErrCallRefused) { // by a leader of a version before 0.5, during an upgrade from there
		return nil
	}
	if err != nil {
		return fmt.Errorf("can't compare this node's Raft log with the leader's: %w", err)
	}
	d := varint.Reader{Rest: answer}
	theirs := span{Term: d.Uint(64), Began: d.Uint(64)}
	if d.Bad || !own.differsFrom(theirs) {
		return nil
	}
	return k.stop(fmt.Errorf("%w: the leader, %s, lacks entry %d of term %d",
		ErrContradicted, leader.ID, index, own.Term))
}

// stop ends the process because of a contradiction, and returns it.
func (k *commitKeeper) stop(err error) error {
	k.stopped.Store(&err)
	k.r.fatal(err)
	return err
}

// historyQuery is the first byte of a request that asks a leader for the term of an entry. The leader's term and the
// entry's index follow as uvarints. The answer is the span's Term and Began, both 0 if the leader's log ends earlier.
// It is empty if the node can't tell. Older versions refuse the request as a malformed report.
const historyQuery = 3

// answer answers a historyQuery.
func (k *commitKeeper) answer(req []byte) ([]byte, error) {
	d := varint.Reader{Rest: req}
	term := d.Uint(64)
	index := d.Uint(64)
	if d.Bad {
		return nil, errReport
	}
	rf := k.r.raft
	leads := func() bool { return rf.State() == raft.Leader && rf.CurrentTerm() == term }
	hasLed := leads()
	var s span
	known := true
	if index <= rf.LastIndex() {
		s, known = k.history.find(index)
	}
	if !known || !hasLed || !leads() { // only a leader's log is certain to keep its end
		return nil, nil
	}
	return binary.AppendUvarint(binary.AppendUvarint(nil, s.Term), s.Began), nil
}
