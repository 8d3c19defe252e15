package consensus

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Barrier waits, on the leader, until every earlier entry is committed and applied here. It proposes an empty command.
// Raft's own barrier entries wouldn't do, because they don't reach the followers' state machines, which then couldn't
// tell that they have applied the barrier's index.
func (r *Raft) Barrier(ctx context.Context) error {
	_, _, err := r.proposals.propose(nil).Wait(ctx)
	return err
}

// Verify asks a majority whether this node still leads. The answer holds for some moment between call and return, and
// says nothing of this node's disk.
func (r *Raft) Verify(ctx context.Context) error { return r.verify.verify(ctx) }

// VerifyTerm asks a majority whether this node leads, and has led without a break since term began. A node that lost
// and regained the leadership may lack entries committed in between.
func (r *Raft) VerifyTerm(ctx context.Context, term uint64) error {
	if err := r.Verify(ctx); err != nil {
		return err
	}
	if now := r.Leader(); now.ID != r.opts.ID || now.Term != term {
		return fmt.Errorf("%w: a new leader election has started", ErrNotLeader)
	}
	return nil
}

// LinearizableIndex returns, on the leader, an index that covers every entry committed before the call. A read of a
// state applied up to that index is not stale.
func (r *Raft) LinearizableIndex(ctx context.Context) (uint64, error) {
	before := r.Leader()
	if before.ID != r.opts.ID {
		return 0, ErrNotLeader
	}
	if term, ok := r.Established(); !ok || term != before.Term {
		// Nothing is known to be committed in this term, so this node's commit index may lag behind the previous
		// leader's. A barrier brings it up to date.
		index, _, err := r.proposals.propose(nil).Wait(ctx)
		return index, err
	}
	index := r.raft.CommitIndex()
	if err := r.VerifyTerm(ctx, before.Term); err != nil {
		return 0, err
	}
	return index, nil
}

// waitPoll is how often WaitApplied polls for raft's internal entries, which commit without a notification.
const waitPoll = 2 * time.Millisecond

// WaitApplied waits until the machine's state covers index, and is known to be committed.
func (r *Raft) WaitApplied(ctx context.Context, index uint64) error {
	for {
		applied, raised := r.fsm.applied.next()
		reached := applied >= index || r.coversTail(index, applied)
		if reached && r.snapshotCommitted() {
			return nil
		}
		select {
		case <-raised:
		case <-time.After(waitPoll):
		case <-ctx.Done():
			return fmt.Errorf("gave up waiting for this node to apply Raft log index %d (it has applied up to %d): %w",
				index, applied, context.Cause(ctx))
		case <-r.ctx.Done():
			return ErrShutdown
		}
	}
}

// coversTail reports whether all entries above applied, up to index, are committed entries of raft's own, which never
// reach the state machine.
func (r *Raft) coversTail(index, applied uint64) bool {
	if r.raft.CommitIndex() < index {
		return false
	}
	for i := index; i > applied; i-- {
		var l raft.Log
		if err := r.logs.GetLog(i, &l); err != nil {
			return false // compacted: a snapshot covers the entry, and the watermark will advance
		}
		if l.Type != raft.LogNoop && l.Type != raft.LogBarrier {
			return false
		}
	}
	return true
}

// verifyTimeout bounds one round of the verifier. Raft itself answers at the latest when the leader's lease ends.
const verifyTimeout = 3 * time.Second

// verifyPause is the pause between the tries of a round. There is no pause before the second try, because even a short
// sleep may take a millisecond.
const verifyPause = 100 * time.Microsecond

// verifier checks that this node still leads, in rounds that several callers share. Callers that arrive while a round
// is in flight wait for the next round, since a round that began before a call proves nothing about the time after the
// call.
type verifier struct {
	r *Raft

	mu sync.Mutex
	// next is the round that new callers join, or nil if none waits. flying is true while a round is in flight.
	next   *round
	flying bool
	// passed is when the last successful round ended.
	passed time.Time
}

type round struct {
	// done is closed when err is final.
	done chan struct{}
	err  error
}

func newVerifier(r *Raft) *verifier { return &verifier{r: r} }

// verify joins the next round, and waits for its result.
func (v *verifier) verify(ctx context.Context) error {
	v.mu.Lock()
	if v.next == nil {
		v.next = &round{done: make(chan struct{})}
	}
	mine := v.next
	if !v.flying {
		v.launch()
	}
	v.mu.Unlock()
	select {
	case <-mine.done:
		return mine.err
	case <-ctx.Done():
		return Unknown(context.Cause(ctx))
	}
}

// recent reports whether a round has succeeded within the given time.
func (v *verifier) recent(within time.Duration) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return time.Since(v.passed) < within
}

// launch starts the next round. The caller holds v.mu.
func (v *verifier) launch() {
	cur := v.next
	v.next = nil
	v.flying = v.r.spawn(&v.r.rounds, func() {
		cur.err = v.confirmQuorum()
		close(cur.done)
		v.mu.Lock()
		defer v.mu.Unlock()
		v.flying = false
		if cur.err == nil {
			v.passed = time.Now()
		}
		if v.next != nil {
			v.launch()
		}
	})
	if !v.flying {
		cur.err = ErrShutdown
		close(cur.done)
	}
}

// confirmQuorum waits until a majority has accepted a request that was sent after this call began: see acks.
func (v *verifier) confirmQuorum() error {
	begun := v.r.wire.acks.beginCheck()
	giveUpAt := time.Now().Add(verifyTimeout)
	for retry := false; time.Now().Before(giveUpAt); retry = true {
		term := v.r.raft.CurrentTerm()
		v.r.wire.support.note(term)
		err := v.awaitHeartbeats(term, giveUpAt)
		if err != nil || v.r.wire.acks.quorum(v.r.Servers(), v.r.opts.ID, term, begun) {
			return err
		}
		// Raft also counts the answer of a non-voter, whose heartbeat may take no time. Without a pause this loop would
		// then spin.
		if retry {
			time.Sleep(verifyPause)
		}
	}
	return Unknown(context.DeadlineExceeded)
}

// diskPatience is how long a round waits for raft's main loop while that may be waiting for the disk.
const diskPatience = 25 * time.Millisecond

// awaitHeartbeats returns nil if this node leads in term, and its followers may have accepted further requests.
//
// VerifyLeader has heartbeats sent at once, but needs raft's main loop. While an append holds that loop up, the regular
// heartbeats have to do, which don't need it. Otherwise a slow disk at the leader would stop every node from acting.
func (v *verifier) awaitHeartbeats(term uint64, giveUpAt time.Time) error {
	if v.waitsForDisk() {
		time.Sleep(diskPatience)
		return v.stillLeads(term)
	}
	answer := make(chan error, 1)
	go func() {
		future := v.r.raft.VerifyLeader()
		endWith(future, v.r.proposals.stop) // nobody may wait for it when raft stops
		answer <- future.Error()
	}()
	look := time.NewTicker(diskPatience)
	defer look.Stop()
	for {
		select {
		case err := <-answer:
			if errors.Is(err, raft.ErrLeadershipLost) {
				return fmt.Errorf("%w: %w", ErrNotLeader, err)
			}
			return classify(err)
		case now := <-look.C:
			if !now.Before(giveUpAt) {
				return Unknown(context.DeadlineExceeded)
			}
			if v.waitsForDisk() {
				return v.stillLeads(term)
			}
		}
	}
}

// waitsForDisk reports whether an append has been going on for long. It is false during a restore, in which the main
// loop replaces the state.
func (v *verifier) waitsForDisk() bool {
	if v.r.Disk().Waiting < diskPatience || !v.r.tenure.TryRLock() {
		return false
	}
	v.r.tenure.RUnlock()
	return true
}

func (v *verifier) stillLeads(term uint64) error {
	if !v.r.lead.leads(term) {
		return ErrNotLeader
	}
	return nil
}

// Unapplied yields the entries of this node's log that its machine hasn't got yet. They may be uncommitted. It ends
// after an error, such as that of an entry which was removed meanwhile.
func (r *Raft) Unapplied() iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for i := r.fsm.applied.load() + 1; i <= r.raft.LastIndex(); i++ {
			var entry raft.Log
			if err := r.logs.GetLog(i, &entry); err != nil {
				yield(nil, fmt.Errorf("can't read entry %d of the log: %w", i, err))
				return
			}
			isForMachine := entry.Type == raft.LogCommand && len(entry.Data) > 0
			if isForMachine && !yield(entry.Data, nil) {
				return
			}
		}
	}
}
