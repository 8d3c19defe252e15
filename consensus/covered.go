package consensus

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/internal/pause"
)

// Raft expects much log behind a snapshot, and Purge leaves none. This file makes up for that.

// receive hands a request to raft, or answers it. It gets one at a time, and none before raft runs.
func (r *Raft) receive(rpc raft.RPC) {
	var err error
	switch req := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		// Raft would commit up to the end of this node's log, which may go on with a deposed leader's entries.
		req.LeaderCommitIndex = min(req.LeaderCommitIndex, req.PrevLogEntry+uint64(len(req.Entries)))
		if err = r.skipCovered(req); err == nil {
			r.wire.deliver(rpc)
		}
	case *raft.InstallSnapshotRequest:
		err = r.receiveSnapshot(rpc, req)
	case *raft.RequestVoteRequest:
		req.LastLogTerm = r.candidateTerm(req.LastLogIndex, req.LastLogTerm)
		r.wire.deliver(rpc)
	case *raft.RequestPreVoteRequest:
		req.LastLogTerm = r.candidateTerm(req.LastLogIndex, req.LastLogTerm)
		r.wire.deliver(rpc)
	default:
		r.wire.deliver(rpc)
	}
	if err != nil {
		rpc.Respond(nil, err)
	}
}

// candidateTerm returns the term of a candidate's last entry, or 0, which raft refuses, if the entry is below this
// node's snapshot. Raft prefers a later term to a longer log, since entries can be replaced; a restore can't.
func (r *Raft) candidateTerm(index, term uint64) uint64 {
	if index < r.store.Snapshots.Reach() {
		return 0
	}
	return term
}

// skipCovered removes from a leader's request the part that this node's snapshot covers. Raft would look for those
// entries in the log, and refuse the request for ever. It fails if the leader lacks the snapshot's last entry.
func (r *Raft) skipCovered(req *raft.AppendEntriesRequest) error {
	index, term := r.store.Snapshots.LastEntry()
	covered := min(index-min(req.PrevLogEntry, index), uint64(len(req.Entries)))
	theirs := req.PrevLogTerm
	if covered > 0 {
		theirs = req.Entries[covered-1].Term
	}
	// Terms never fall within a log.
	if at := req.PrevLogEntry + covered; at <= index && theirs > term || at >= index && theirs < term {
		return r.endUncommitted(index, req.Term)
	}
	if req.PrevLogEntry <= index && index <= r.fsm.applied.load() { // a damaged snapshot isn't applied
		req.PrevLogEntry, req.Entries = 0, req.Entries[covered:] // raft compares nothing with entry 0
	}
	return nil
}

// receiveSnapshot installs a snapshot only if this node lacks its last entry. A leader also sends one when it has
// missed an answer. Raft would then go back to the snapshot's state and members, and wouldn't look for later members
// in the entries that it has already.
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
	r.wire.wg.Go(func() { // votes don't wait for a large body
		_, err := io.Copy(io.Discard, rpc.Reader)
		rpc.Respond(&raft.InstallSnapshotResponse{RPCHeader: has.RPCHeader, Term: has.Term, Success: has.Success}, err)
	})
	return nil
}

// install has raft install a snapshot, and waits for that, so that the next request is compared with it. A snapshot of
// this node's own ends first: raft takes whichever ends last for the newest.
func (r *Raft) install(rpc raft.RPC) {
	if !r.snapshots.one.TryLock() {
		r.wire.wg.Go(func() { r.refuseSnapshot(rpc) }) // votes don't wait for that end
		return
	}
	defer r.snapshots.one.Unlock()
	r.wire.deliver(rpc)
	r.wire.flush()
}

var errSnapshotBusy = errors.New("the follower was busy with its own snapshot, and needs this one again")

// refuseSnapshot discards a leader's snapshot. It answers only when this node's own has ended: the leader would else
// send the whole state many times, and back off for up to 10 s.
func (r *Raft) refuseSnapshot(rpc raft.RPC) {
	_, err := io.Copy(io.Discard, rpc.Reader)
	if err == nil && pause.Until(r.ctx, r.snapshots.one.TryLock) == nil {
		r.snapshots.one.Unlock()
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

// tailLog keeps the entries above a snapshot that raft has installed. Raft deletes the whole log then, but remembers
// its end, and would refuse all later entries. They are a deposed leader's, and the next entry replaces them.
type tailLog struct {
	raft.LogStore
	// snapshot returns the index of the newest snapshot.
	snapshot func() uint64
}

// DeleteRange deletes entries, both ends included. No other deletion has entries on both sides of the snapshot.
func (l tailLog) DeleteRange(lo, hi uint64) error {
	if index := l.snapshot(); lo <= index {
		hi = min(hi, index)
	}
	return l.LogStore.DeleteRange(lo, hi)
}
