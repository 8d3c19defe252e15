package consensus

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/internal/pause"
)

// Encrypt has all entries and snapshots encrypted under Options.Key from now on. Purge removes the earlier ones.
func (r *Raft) Encrypt() { r.store.Encrypt() }

// Purge takes a snapshot of at least what is applied now, and removes from the disk every older snapshot and every
// entry that the new one covers. A node that has applied nothing since its start waits for an entry first. After an
// error or a crash it may be called again.
func (r *Raft) Purge(ctx context.Context) error {
	if err := r.insistOnSnapshot(ctx); err != nil {
		return err
	}
	index := r.store.Snapshots.Newest()
	r.awaitFollowers(ctx, index)
	return r.await(ctx, func() error {
		r.snapshots.one.Lock()
		defer r.snapshots.one.Unlock()
		done := make(chan error, 1)
		if !r.Go(func(context.Context) { done <- r.purgeTo(index) }) { // Close must not close the files meanwhile
			return ErrShutdown
		}
		return <-done
	})
}

// insistOnSnapshot takes a snapshot, after the next entry if raft refuses one now.
func (r *Raft) insistOnSnapshot(ctx context.Context) error {
	for {
		_, raised := r.fsm.applied.next()
		err := r.Snapshot(ctx)
		if !errors.Is(err, ErrNothingToSnapshot) && !behindMembers(err) {
			return err
		}
		select {
		case <-raised:
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-r.ctx.Done():
			return ErrShutdown
		}
	}
}

// followerPatience is how long a leader keeps entries for followers that still lack them.
const followerPatience = 5 * time.Second

// awaitFollowers gives the followers that answer time to get the log up to index. The others will need the snapshot.
func (r *Raft) awaitFollowers(ctx context.Context, index uint64) {
	ctx, cancel := context.WithTimeout(ctx, followerPatience)
	defer cancel()
	_ = pause.Asking(ctx, progressPoll, func() bool { // the log is cut either way
		for _, p := range r.Progress() {
			if p.Match < index && time.Since(p.Answered) < r.opts.Timeouts.Election {
				return false
			}
		}
		return true
	})
}

func (r *Raft) purgeTo(index uint64) error {
	first, err := r.logs.FirstIndex()
	if err == nil && first > 0 && first <= index {
		err = r.logs.DeleteRange(first, index)
	}
	if err != nil {
		return err
	}
	return r.store.Purge()
}

// Raft expects much log behind a snapshot, and Purge leaves none. What follows makes up for that.

// skipCovered removes from a leader's request the part that this node's snapshot covers, if the request agrees with
// the snapshot's last entry. Raft would look for those entries in the log, and refuse the request for ever.
func (r *Raft) skipCovered(req *raft.AppendEntriesRequest) {
	index, term := r.store.Snapshots.LastEntry()
	if req.PrevLogEntry > index || index > r.fsm.applied.load() || index-req.PrevLogEntry > uint64(len(req.Entries)) {
		return
	}
	covered, theirs := index-req.PrevLogEntry, req.PrevLogTerm
	if covered > 0 {
		theirs = req.Entries[covered-1].Term
	}
	if theirs == term {
		req.PrevLogEntry, req.Entries = 0, req.Entries[covered:] // raft compares nothing with entry 0
	}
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
