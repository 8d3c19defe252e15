package consensus

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/botnode/botnode/internal/base/pause"
)

// Encrypt turns encryption on: from now on all entries and snapshots are encrypted under Options.Key. Purge removes the
// earlier, unencrypted ones.
func (r *Raft) Encrypt() { r.store.Encrypt() }

// Purge takes a snapshot of at least what is applied now. Then it removes from the disk every older snapshot, and every
// entry that the new snapshot covers. A node that has applied nothing since its start waits for an entry first. After
// an error or a crash Purge may be called again. It fails without deleting anything if the disk lacks room.
func (r *Raft) Purge(ctx context.Context) error {
	if err := r.store.CheckRoom(r.lastSnapshot()); err != nil {
		return err
	}
	if err := r.forceSnapshot(ctx); err != nil {
		return err
	}
	index := r.store.Snapshots.Newest()
	r.awaitFollowers(ctx, index)
	return r.await(ctx, func() error {
		r.snapshots.exclusive.Lock()
		defer r.snapshots.exclusive.Unlock()
		done := make(chan error, 1)
		if !r.Go(func(context.Context) { done <- r.purgeTo(index) }) { // Close must not close the files meanwhile
			return ErrShutdown
		}
		return <-done
	})
}

// forceSnapshot takes a snapshot. If raft refuses one now, forceSnapshot tries again after the next entry.
func (r *Raft) forceSnapshot(ctx context.Context) error {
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

// awaitFollowers gives the responsive followers time to get the log up to index. The other followers will need the
// snapshot.
func (r *Raft) awaitFollowers(ctx context.Context, index uint64) {
	ctx, cancel := context.WithTimeout(ctx, followerPatience)
	defer cancel()
	_ = pause.Poll(ctx, progressPoll, func() bool { // the entries are deleted even if this times out
		for _, p := range r.Progress() {
			if p.Match < index && time.Since(p.Answered) < r.opts.Timeouts.Election {
				return false
			}
		}
		return true
	})
}

// purgeTo deletes the entries up to an index, and then removes from the disk what is left of them and of older
// snapshots.
func (r *Raft) purgeTo(index uint64) error {
	if err := r.store.CheckRoom(r.sizes.between(index, math.MaxUint64)); err != nil {
		return err
	}
	first, err := r.logs.FirstIndex()
	if err == nil && first > 0 && first <= index {
		err = r.logs.DeleteRange(first, index)
	}
	if err != nil {
		return err
	}
	return r.store.Purge()
}
