package consensus

import (
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"
)

// Raft expects much log behind a snapshot, and Purge leaves none. This file makes up for that.

// intercept sees each request before raft does. It may change the request, or answer it and report true.
func (r *Raft) intercept(w *wire, rpc raft.RPC) (answered bool) {
	switch req := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		// Raft would commit up to the end of this node's log, which may go on with a deposed leader's entries.
		req.LeaderCommitIndex = min(req.LeaderCommitIndex, req.PrevLogEntry+uint64(len(req.Entries)))
		r.skipCovered(req)
	case *raft.InstallSnapshotRequest:
		return r.skipApplied(w, rpc, req)
	}
	return false
}

// skipCovered removes from a leader's request the part that this node's snapshot covers, if the request agrees with
// the snapshot's last entry. Raft would look for those entries in the log, and refuse the request for ever.
func (r *Raft) skipCovered(req *raft.AppendEntriesRequest) {
	index, term := r.store.Snapshots.LastEntry()
	if req.PrevLogEntry > index || index > r.fsm.applied.load() {
		return
	}
	covered, theirs := min(index-req.PrevLogEntry, uint64(len(req.Entries))), req.PrevLogTerm
	if covered > 0 {
		theirs = req.Entries[covered-1].Term
	}
	// A request that ends below the snapshot can't be compared, but every leader has the committed entries.
	if theirs == term || theirs < term && req.PrevLogEntry+covered < index {
		req.PrevLogEntry, req.Entries = 0, req.Entries[covered:] // raft compares nothing with entry 0
	}
}

// skipApplied accepts a snapshot without installing it, if this node has applied as much. A leader sends one when it
// has missed an answer. Raft would go back to its state, delete the entries above it, and refuse all that follow.
func (r *Raft) skipApplied(w *wire, rpc raft.RPC, req *raft.InstallSnapshotRequest) bool {
	if index, term := r.store.Snapshots.LastEntry(); req.LastLogIndex <= index && req.LastLogTerm > term {
		return false // this node has a restored state that was never committed
	}
	// Raft checks the term of a heartbeat, and answers it only after the snapshot that it may be installing now.
	answer, ok := w.dispatch(&raft.AppendEntriesRequest{RPCHeader: req.RPCHeader, Term: req.Term})
	beat, _ := answer.Response.(*raft.AppendEntriesResponse)
	rf := r.live.Load()
	if !ok || beat == nil || rf != nil && req.LastLogIndex > rf.AppliedIndex() {
		return false
	}
	_, err := io.Copy(io.Discard, rpc.Reader)
	accepted := beat.Success && rf != nil // a node that is still starting can't tell, and the leader sends it again
	rpc.Respond(&raft.InstallSnapshotResponse{RPCHeader: beat.RPCHeader, Term: beat.Term, Success: accepted}, err)
	return true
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
// its end, and would refuse all later entries. Those that are kept are replaced like any others that conflict.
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
