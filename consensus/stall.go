package consensus

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/base/pause"
)

// ErrStalled says that a leader has applied nothing for a long time, and couldn't step down.
var ErrStalled = errors.New("the leader has stopped committing Raft log entries")

const (
	// stallSteps is the number of checks in a StallTimeout. Checks are counted instead of time, so that a pause of the
	// process counts as only one check, however long it is.
	stallSteps = 35
	// fatalStalls is how many StallTimeouts a leader may stay stalled in one term before its process ends.
	fatalStalls = 5
	// mutedHeartbeats is for how many heartbeat timeouts a stalled leader sends nothing. That is long enough for the
	// others to elect a new leader.
	mutedHeartbeats = 3
)

// advance holds everything that changes while a leader's proposals get closer to their commit. If two checks find equal
// values, the leader has made no progress in between.
type advance struct {
	term, applied uint64
	// catchUp is the sum of the voters' positions, each capped at the entry that the leader waits for.
	catchUp uint64
}

// watchStalls ends the leadership of a node whose proposals make no progress. Raft itself keeps a leader as long as a
// majority answers heartbeats, and heartbeats depend neither on replication, nor on raft's main loop, nor on the state
// machine.
func (r *Raft) watchStalls() {
	var (
		before  advance
		awaited uint64 // the end of the log when an entry was last applied
		steps   int    // checks in a row without progress
	)
	pause.Every(r.ctx, r.opts.StallTimeout/stallSteps, func(time.Time) {
		now, waiting := r.advance(awaited)
		if !waiting || now.applied != before.applied || now.term != before.term {
			awaited = r.LastIndex() + 1
		}
		if !waiting || now != before {
			before = now
			steps = 0
			return
		}
		steps++
		r.stalled(steps)
	})
}

// advance returns the leader's progress. waiting is false if there is nothing to judge: this node doesn't lead, has no
// open proposal, or waits for a restore, a snapshot or a large entry, which may take minutes.
func (r *Raft) advance(awaited uint64) (now advance, waiting bool) {
	all := r.Progress()
	if all == nil || r.proposals.idle() || !r.tenure.TryRLock() {
		return now, false
	}
	r.tenure.RUnlock()
	// The only voter waits for its own disk then. No other node could do better, and a restart wouldn't help.
	if !r.OtherVoter(r.opts.ID) && r.applied() {
		return now, false
	}
	if r.applied() && r.waitsForNeededDisk(all) {
		return now, false
	}
	now = advance{term: r.Term(), applied: r.AppliedIndex()}
	for _, s := range r.Servers() {
		if !s.Voter {
			continue
		}
		// A long transfer to a voter explains the lack of progress only if this node has applied all that is committed.
		// Otherwise this node's state machine may be what hangs.
		if all[s.ID].receivesMuch(r.opts.RPCTimeout) && r.applied() {
			return now, false
		}
		now.catchUp += min(all[s.ID].from, awaited)
	}
	return now, true
}

// waitsForNeededDisk reports whether the leader waits for a write of its own, which the guard judges, or for a follower
// without which there is no majority. That follower lacks entries, so an election could only bring back this leader.
func (r *Raft) waitsForNeededDisk(followers map[string]Progress) bool {
	long := r.opts.StoreTimeout / 2
	if r.Disk().Waiting > long {
		return true
	}
	if r.othersAreMajority(func(Progress) bool { return true }) {
		return false
	}
	return slices.ContainsFunc(r.Servers(), func(s Server) bool {
		p := followers[s.ID]
		return s.Voter && r.answers(p) && p.unansweredFor() > long
	})
}

// applied reports whether the state machine has all that is committed.
func (r *Raft) applied() bool {
	commit := r.CommitIndex()
	applied := r.AppliedIndex()
	return applied >= commit || r.coversTail(commit, applied)
}

// stalled acts on a number of checks in a row without progress. Raft has no call to step down, so the leader stops
// sending. Its lease then ends, and the others elect a new leader.
func (r *Raft) stalled(steps int) {
	if steps < stallSteps {
		return
	}
	if steps == stallSteps {
		r.log.Error("the leader can't commit writes although a quorum responds; stepping down",
			zap.String("code", "leader_stalled"), zap.Duration("for", r.opts.StallTimeout),
			zap.Uint64("last", r.LastIndex()), zap.Uint64("commit", r.CommitIndex()),
			zap.Uint64("applied", r.AppliedIndex()))
	}
	r.wire.mute(mutedHeartbeats * r.opts.Timeouts.Heartbeat)
	if steps == fatalStalls*stallSteps {
		r.fatal(fmt.Errorf("%w: none was applied for %v", ErrStalled, fatalStalls*r.opts.StallTimeout))
	}
}
