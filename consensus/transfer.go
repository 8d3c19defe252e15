package consensus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/internal/base/pause"
)

var (
	// ErrNotVoter says that the node named isn't a voter.
	ErrNotVoter = errors.New("not a voter")
	// ErrUnreachable says that a follower doesn't answer its leader.
	ErrUnreachable = errors.New("is not responding to the leader")
	// ErrBehind says that a follower answers, but lacks part of the log.
	ErrBehind = errors.New("has not caught up with the Raft log")
)

const (
	// progressPoll is how often a wait for a follower checks its progress.
	progressPoll = time.Millisecond
	// catchUpHeartbeats is how many heartbeat timeouts AwaitCurrent waits for a follower that answers.
	catchUpHeartbeats = 5
)

// TransferLeadership gives the leadership to the voter with the id in to or, if that is empty, to any voter that is up
// to date. If there is no such voter, it fails with ErrUnreachable or ErrBehind, without having interrupted any
// proposal.
//
// It doesn't use raft's own transfer, which may pick a dead voter, rejects all proposals while it waits, and can wait
// for ever (hashicorp/raft issue 696).
func (r *Raft) TransferLeadership(ctx context.Context, to string) error {
	if err := r.transfer(ctx, to); err != nil {
		return fmt.Errorf("can't transfer leadership: %w", err)
	}
	return nil
}

func (r *Raft) transfer(ctx context.Context, to string) error {
	self := r.Leader()
	if self.ID != r.opts.ID {
		return ErrNotLeader
	}
	if !r.tenure.TryRLock() {
		return ErrRestoring
	}
	defer r.tenure.RUnlock()
	var candidates []string
	for _, s := range r.Servers() {
		wanted := to == "" || s.ID == to
		if s.Voter && s.ID != r.opts.ID && wanted {
			candidates = append(candidates, s.ID)
		}
	}
	switch {
	case len(candidates) == 0 && to == "":
		return errors.New("there is no other voter")
	case len(candidates) == 0:
		return fmt.Errorf("%s is %w", to, ErrNotVoter)
	}
	successor, err := r.AwaitCurrent(ctx, candidates...)
	if err != nil {
		return err
	}
	return r.transferTo(ctx, self.Term, successor)
}

// AwaitCurrent waits, on the leader, until one of the given followers confirms that it has the whole log as it was at
// the call, and returns that follower. It gives up after one heartbeat timeout if no follower answers, and otherwise
// after catchUpHeartbeats such timeouts. The error then has ErrUnreachable or ErrBehind for each follower.
func (r *Raft) AwaitCurrent(ctx context.Context, ids ...string) (string, error) {
	begun := time.Now()
	last := r.LastIndex()
	limit := r.opts.Timeouts.Heartbeat
	// Propose an empty entry, so that the followers get a request by which they can confirm their logs. An idle leader
	// would send none until its commit timeout. The proposal runs on a goroutine, since it may have to wait for room.
	r.spawn(&r.wg, func() { r.proposals.propose(nil) })
	for {
		all := r.Progress()
		if all == nil {
			return "", ErrNotLeader
		}
		current := func(id string) bool { return all[id].Match >= last && all[id].confirmed.After(begun) }
		if i := slices.IndexFunc(ids, current); i >= 0 {
			return ids[i], nil
		}
		answers := func(id string) bool { return time.Since(all[id].Answered) < limit }
		waited := time.Since(begun)
		noneAnswers := waited > limit && !slices.ContainsFunc(ids, answers)
		if noneAnswers || waited > catchUpHeartbeats*limit {
			return "", notCurrent(ids, all, last, limit)
		}
		if err := pause.For(ctx, progressPoll); err != nil {
			return "", err
		}
	}
}

// notCurrent says for each follower why it hasn't confirmed the entry last.
func notCurrent(ids []string, all map[string]Progress, last uint64, limit time.Duration) (err error) {
	for _, id := range ids {
		var why error
		switch p := all[id]; {
		case time.Since(p.Answered) >= limit:
			why = fmt.Errorf("%s %w", id, ErrUnreachable)
		case p.Match == 0 || p.Match >= last:
			why = fmt.Errorf("%s %w", id, ErrBehind)
		default:
			why = fmt.Errorf("%s %w: it is at index %d, and the leader is at %d", id, ErrBehind, p.Match, last)
		}
		if err != nil {
			why = fmt.Errorf("%w; %w", err, why)
		}
		err = why
	}
	return err
}

// transferTo makes a follower stand for election once it has the last entry. Proposals are rejected meanwhile, for two
// election timeouts at most (longer with a slow disk or line), because a candidate that lacks an entry would lose.
func (r *Raft) transferTo(ctx context.Context, term uint64, id string) error {
	if !r.proposals.suspended.CompareAndSwap(false, true) {
		return fmt.Errorf("%w: %w", ErrNotLeader, raft.ErrLeadershipTransferInProgress)
	}
	defer r.proposals.suspended.Store(false)
	complete := func() bool { return r.wire.followers.get(raft.ServerID(id), term).Match >= r.LastIndex() }
	// Open proposals may still wait in raft's queue, so the log may yet grow. A proposal that is still open after half
	// an election timeout has been appended, and only waits for the state machine. A slow disk needs up to three
	// appends for the queue, and would need many more syncs to remove an entry that the successor has missed.
	election := r.opts.Timeouts.Election
	appending := election / 2
	if r.Disk().IsSlow {
		appending += 2 * election
	}
	appendedBy := time.Now().Add(appending)
	replicating := election / 2
	if r.IsSlow(id) { // the last entry may wait for two earlier requests, and each takes a round trip
		replicating += election
	}
	awaitAtMost(ctx, appending+replicating, func() bool {
		allAppended := r.proposals.idle() || time.Now().After(appendedBy)
		followerHasAll := allAppended && complete()
		return followerHasAll || !r.lead.leads(term)
	})
	switch {
	case !r.lead.leads(term):
		return ErrNotLeader
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case !complete():
		return fmt.Errorf("%s %w", id, ErrBehind)
	}
	failed := make(chan error, 1)
	r.spawn(&r.wg, func() { // a paused follower holds the request for the whole RPC timeout
		if err := r.wire.sendTimeoutNow(raft.ServerID(id)); err != nil {
			failed <- err
		}
	})
	awaitAtMost(ctx, election, func() bool { return !r.lead.leads(term) || len(failed) > 0 })
	switch {
	case !r.lead.leads(term):
		return nil
	case len(failed) > 0:
		return fmt.Errorf("%s %w: %w", id, ErrUnreachable, <-failed)
	}
	return Unknown(fmt.Errorf("%s did not start an election when asked to become the leader", id))
}

// awaitAtMost waits until done reports true, ctx ends, or the limit has passed.
func awaitAtMost(ctx context.Context, limit time.Duration, done func() bool) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	_ = pause.Poll(ctx, progressPoll, done) // the caller checks what has happened
}
