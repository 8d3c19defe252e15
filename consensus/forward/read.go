package forward

import (
	"context"
	"fmt"
	"sync"

	"github.com/botnode/botnode/consensus"
)

// LinearizableIndex asks the leader for an index that covers every entry committed before the call. Once this node has
// applied that index, its state is up to date. The method works on every node.
//
// A leader that was cut off never answers. So if another leader is elected meanwhile, that one is asked instead.
func (p *Proposer) LinearizableIndex(ctx context.Context) (uint64, error) {
	for {
		leader, term := p.leaders.current(p.o.Raft)
		switch {
		case !leader.Known:
			return 0, consensus.ErrNoLeader
		case leader.ID == p.o.Raft.ID():
			return p.o.Raft.LinearizableIndex(ctx)
		}
		answer, err := p.askForIndex(ctx, term, leader)
		if err == nil {
			index, _, err := decodeOutcome(answer)
			return index, err
		}
		if term.Err() == nil || ctx.Err() != nil {
			return 0, fmt.Errorf("can't get the latest commit index from leader %s: %w", leader.ID, err)
		}
	}
}

// askForIndex calls the leader, and gives up when ctx or the leader's term ends.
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
	return leader, w.term
}
