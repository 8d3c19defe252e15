package consensus

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/internal/base/pause"
)

// The raft library expects a long stretch of the log to remain below a snapshot, but Raft.Purge deletes all entries
// that the snapshot covers. The code in this file checks and adapts incoming requests, so that the library works
// without those entries.

// receive hands a request from another node to raft, or answers the request itself. It is called for one request at a
// time, and not before raft runs.
func (r *Raft) receive(rpc raft.RPC) {
	var err error
	switch req := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		// Without this bound raft would commit up to the end of this node's log, which may continue with the entries of
		// a deposed leader.
		req.LeaderCommitIndex = min(req.LeaderCommitIndex, req.PrevLogEntry+uint64(len(req.Entries)))
		if err = r.commits.checkEntries(req); err == nil {
			err = r.skipCovered(req)
		}
		if err == nil {
			r.wire.offer(rpc)
		}
	case *raft.InstallSnapshotRequest:
		if err = r.commits.checkSnapshot(req); err == nil {
			err = r.receiveSnapshot(rpc, req)
		}
	case *raft.RequestVoteRequest:
		if r.abstains() {
			rpc.Respond(&raft.RequestVoteResponse{RPCHeader: req.RPCHeader, Term: req.Term}, nil)
			return
		}
		req.LastLogTerm = r.candidateTerm(req.LastLogIndex, req.LastLogTerm)
		r.wire.offer(rpc)
	case *raft.RequestPreVoteRequest:
		req.LastLogTerm = r.candidateTerm(req.LastLogIndex, req.LastLogTerm)
		r.wire.offer(rpc)
	default:
		r.wire.offer(rpc)
	}
	if err != nil {
		rpc.Respond(nil, err)
	}
}

// candidateTerm returns the term to show raft as that of a candidate's last entry. If the entry is below this node's
// snapshot, the result is 0, so that raft refuses the vote. Raft by itself prefers a later term to a longer log,
// because entries can be replaced. But the snapshot may hold a restored backup, which can't be replaced.
func (r *Raft) candidateTerm(index, term uint64) uint64 {
	if index < r.store.Snapshots.Reach() {
		return 0
	}
	return term
}

// skipCovered removes from a leader's request the entries that this node's snapshot covers. Raft would look for those
// entries in the log, and refuse the request for ever. skipCovered fails if the leader lacks the snapshot's last entry.
func (r *Raft) skipCovered(req *raft.AppendEntriesRequest) error {
	index, term := r.store.Snapshots.LastEntry()
	covered := min(index-min(req.PrevLogEntry, index), uint64(len(req.Entries)))
	leaderIndex := req.PrevLogEntry + covered
	leaderTerm := req.PrevLogTerm // the term of the leader's entry at leaderIndex
	if covered > 0 {
		leaderTerm = req.Entries[covered-1].Term
	}
	// Terms never fall within a log. So the leader's log can't hold the snapshot's last entry if it has a higher term
	// at or before that entry's index, or a lower term at or after it.
	termRisesTooEarly := leaderIndex <= index && leaderTerm > term
	termRisesTooLate := leaderIndex >= index && leaderTerm < term
	if termRisesTooEarly || termRisesTooLate {
		return r.endUncommitted(index, req.Term)
	}
	if req.PrevLogEntry <= index && index <= r.fsm.applied.load() { // a damaged snapshot isn't applied
		req.PrevLogEntry = 0 // raft compares nothing with entry 0
		req.Entries = req.Entries[covered:]
	}
	return nil
}

// receiveSnapshot installs a leader's snapshot only if this node lacks the snapshot's last entry. A leader also sends a
// snapshot that isn't needed, when it has merely missed an answer. If such a snapshot were installed, raft would go
// back to the snapshot's state and members, and wouldn't look for later changes of members in the entries that it has
// already.
func (r *Raft) receiveSnapshot(rpc raft.RPC, req *raft.InstallSnapshotRequest) error {
	probe := &raft.AppendEntriesRequest{
		RPCHeader: req.RPCHeader, Term: req.Term, PrevLogEntry: req.LastLogIndex, PrevLogTerm: req.LastLogTerm,
	}
	if err := r.skipCovered(probe); err != nil {
		return err
	}
	answer, _ := r.wire.dispatch(probe)
	has, ok := answer.Response.(*raft.AppendEntriesResponse)
	if !ok {
		return cmp.Or(answer.Error, ErrShutdown)
	}
	if !has.Success && has.Term == req.Term {
		r.install(rpc)
		return nil
	}
	r.wire.wg.Go(func() { // in the background, so that requests for votes needn't wait for a large body
		_, err := io.Copy(io.Discard, rpc.Reader)
		rpc.Respond(&raft.InstallSnapshotResponse{RPCHeader: has.RPCHeader, Term: has.Term, Success: has.Success}, err)
	})
	return nil
}

// install makes raft install a snapshot, and waits until that is done, so that the next request is compared with the
// new snapshot. If this node is writing a snapshot of its own, the leader's is refused, because raft would take
// whichever is finished last for the newest.
func (r *Raft) install(rpc raft.RPC) {
	if !r.snapshots.exclusive.TryLock() {
		r.wire.wg.Go(func() { r.refuseSnapshot(rpc) }) // in the background, so that votes needn't wait
		return
	}
	defer r.snapshots.exclusive.Unlock()
	r.wire.deliver(rpc)
	r.wire.flush()
	r.snapshots.scheduleNext()
}

var errSnapshotBusy = errors.New("the follower was busy with its own snapshot, and needs this one again")

// refuseSnapshot discards a leader's snapshot. It answers only when this node's own snapshot is finished. Otherwise the
// leader would send the whole state many times, and back off for up to 10 s.
func (r *Raft) refuseSnapshot(rpc raft.RPC) {
	_, err := io.Copy(io.Discard, rpc.Reader)
	if err == nil && pause.Until(r.ctx, r.snapshots.exclusive.TryLock) == nil {
		r.snapshots.exclusive.Unlock()
	}
	rpc.Respond(nil, cmp.Or(err, errSnapshotBusy))
}

// dropContradicted deletes a log that disagrees with the snapshot's last entry. A crash during the installation of a
// snapshot leaves such a log, and as a leader this node would send its entries as committed ones.
func (r *Raft) dropContradicted() error {
	index, term := r.store.Snapshots.LastEntry()
	var e raft.Log
	if index == 0 || r.store.Log.GetLog(index, &e) != nil || e.Term == term {
		return nil
	}
	first, errFirst := r.store.Log.FirstIndex()
	last, errLast := r.store.Log.LastIndex()
	err := errors.Join(errFirst, errLast)
	if err == nil {
		err = r.store.Log.DeleteRange(first, last)
	}
	if err != nil {
		return fmt.Errorf("can't delete the Raft log entries that a snapshot replaces: %w", err)
	}
	return nil
}

// tailLog is a log store that keeps the entries above a snapshot which raft has installed. Raft deletes the whole log
// at that point, but still remembers where the log ended, and would then refuse all later entries. Keeping the entries
// does no harm: they are those of a deposed leader, and the present leader's next entry replaces them.
type tailLog struct {
	raft.LogStore
	// snapshot returns the index of the newest snapshot.
	snapshot func() uint64
}

// DeleteRange deletes entries, both ends included, but stops at the snapshot if the range begins at or below it. Only
// the deletion after an installed snapshot has entries on both sides of the snapshot.
func (l tailLog) DeleteRange(lo, hi uint64) error {
	if index := l.snapshot(); lo <= index {
		hi = min(hi, index)
	}
	return l.LogStore.DeleteRange(lo, hi)
}
