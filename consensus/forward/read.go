package forward

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/internal/base/pause"
)

// LinearizableIndex asks the leader for an index that covers every entry committed before the call. Once this node has
// applied that index, its state is up to date. The method works on every node.
//
// A read outlasts a change of leader, as a write does: new attempts begin for up to HoldTimeout after a failure. If
// this node has been without a leader for longer than that, the read fails at once.
func (p *Proposer) LinearizableIndex(ctx context.Context) (uint64, error) {
	var giveUpAt time.Time
	for wait := retryMin; ; wait = min(2*wait, retryMax) {
		leader, term := p.leaders.current(p.o.Raft)
		index, err := p.indexOf(ctx, term, leader)
		if err == nil || p.isClosed() || !p.leaders.knownWithin(p.o.HoldTimeout) {
			return index, err
		}
		hasSuccessor := leader.Known && term.Err() != nil
		if giveUpAt.IsZero() || hasSuccessor {
			giveUpAt = time.Now().Add(p.o.HoldTimeout)
		}
		if time.Now().After(giveUpAt) || pause.For(ctx, wait) != nil {
			return 0, err
		}
	}
}

// indexOf asks one leader, which may be this node, for a linearizable index.
func (p *Proposer) indexOf(ctx, term context.Context, leader consensus.Leader) (uint64, error) {
	switch {
	case !leader.Known:
		return 0, consensus.ErrNoLeader
	case leader.ID == p.o.Raft.ID():
		return p.o.Raft.LinearizableIndex(ctx)
	}
	answer, err := p.askForIndex(ctx, term, leader)
	if err != nil {
		return 0, fmt.Errorf("can't get the latest commit index from leader %s: %w", leader.ID, err)
	}
	index, _, err := decodeOutcome(answer)
	return index, err
}

// askForIndex calls the leader. It gives up when ctx or the leader's term ends, since a leader that was cut off never
// answers.
func (p *Proposer) askForIndex(ctx, term context.Context, leader consensus.Leader) ([]byte, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(term, cancel)()
	return p.o.Caller.Call(ctx, leader.Addr, []byte{askIndex})
}

// leaderWatch notices when the known leader is replaced.
type leaderWatch struct {
	mu      sync.Mutex
	last    consensus.Leader
	term    context.Context
	endTerm context.CancelFunc
	// lostAt is when the last leader was found to be gone. It is zero while a leader is known.
	lostAt time.Time
}

// current returns the leader, and a context that ends when a later call finds another leader or term. The context
// doesn't end while no leader is known, since the last one may still answer.
func (w *leaderWatch) current(r *consensus.Raft) (consensus.Leader, context.Context) {
	w.mu.Lock()
	defer w.mu.Unlock()
	leader := r.Leader()
	isNew := leader.ID != w.last.ID || leader.Term != w.last.Term
	if leader.Known && isNew {
		if w.endTerm != nil {
			w.endTerm()
		}
		w.last = leader
		w.term, w.endTerm = context.WithCancel(context.Background())
	}
	if leader.Known {
		w.lostAt = time.Time{}
	} else if w.lostAt.IsZero() {
		w.lostAt = time.Now()
	}
	return leader, w.term
}

// knownWithin reports whether a leader is known, or was known at most d ago.
func (w *leaderWatch) knownWithin(d time.Duration) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.last.Known && (w.lostAt.IsZero() || time.Since(w.lostAt) < d)
}
