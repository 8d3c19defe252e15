package drafts

import (
	"slices"

	"github.com/botnode/botnode/fsm"
)

// A transaction needn't wait until its predecessors have committed. Once they are proposed, it is proposed behind them
// as a link of their chain, so that the commits of a busy key share entries of the log. The state checks each link.

// maxPredecessors bounds the predecessors that a link names. A transaction with more waits for their commits.
const maxPredecessors = 64

// chainState is what a queued transaction knows of its chain.
type chainState struct {
	proposals    int           // how often its commit has been proposed from this position
	nextProposal chan struct{} // closed at the next proposal; nil while nobody waits for that
	// isBroken says that the chain is broken at or before the transaction, so that its last proposal will be refused.
	isBroken bool
	// after are the predecessors that were unfinished when the transaction began to commit. They had all begun to
	// commit before it, so no two links wait for each other.
	after []*predecessor
}

// mayChain reports whether a transaction may be a link, or the predecessor of one. The state checks ranges only by
// their versions, which aren't known before the predecessors are applied.
func (t *Txn) mayChain() bool {
	return len(t.ranges)+len(t.deletedPrefixes) == 0
}

// blocker returns a transaction that t has to wait for. If there is none, it has found t's predecessors in its chain.
func (d *Drafts) blocker(t *Txn) *predecessor {
	if t.committing {
		return t.overtakenPredecessor()
	}
	t.after = nil
	for key := range t.queues {
		q := d.queues[key]
		for _, s := range slices.Backward(q.items[:q.index(t)]) {
			if !conflicting(s.txn, t, key) {
				continue
			}
			p := &predecessor{txn: s.txn, key: key, left: s.txn.left}
			// A timer may fire at its commit, so what its key holds afterwards can't be foreseen.
			p.chains = t.mayChain() && s.txn.mayChain() && !fsm.IsTimer(key) && len(t.after) < maxPredecessors
			if !p.chains || !p.isProposed() {
				return p
			}
			if !slices.ContainsFunc(t.after, func(other *predecessor) bool { return other.txn == s.txn }) {
				t.after = append(t.after, p)
			}
			if w, wrote := s.txn.written(key); wrote && w.Add == 0 {
				break // it comes after all earlier users of the key
			}
		}
	}
	return nil
}

// overtakenPredecessor is for a link that has reached the log too early. It returns a predecessor that hasn't been
// proposed again since, or nil.
func (t *Txn) overtakenPredecessor() *predecessor {
	for _, p := range t.after {
		if p.isUnfinished() && !p.isProposed() {
			return p
		}
	}
	return nil
}

// isProposed reports whether a link that is proposed now can expect to follow the predecessor into the log.
func (p *predecessor) isProposed() bool {
	isOnItsWay := p.txn.proposals > p.proposalsSeen && !p.txn.isBroken
	return p.txn.committed || isOnItsWay
}

// markBroken is for a link that has reached the log too early. It keeps new links from following the proposals that are
// still on their way behind it. Otherwise each link of a steady stream would be refused once, for as long as it lasts.
func (t *Txn) markBroken() {
	for key := range t.queues {
		q := t.d.queues[key]
		for _, s := range q.items[q.index(t):] {
			if s.txn == t || len(s.txn.after) > 0 {
				s.txn.isBroken = true
			}
		}
	}
}

// isUnfinished reports whether the predecessor is still to commit from its position.
func (p *predecessor) isUnfinished() bool { return p.isInPlace() && !p.txn.committed }

// proposed returns a channel that is closed once the predecessor is proposed, or nil if that wouldn't end the wait.
func (p *predecessor) proposed() <-chan struct{} {
	switch {
	case !p.chains:
		return nil
	case p.isProposed():
		closed := make(chan struct{})
		close(closed)
		return closed
	case p.txn.nextProposal == nil:
		p.txn.nextProposal = make(chan struct{})
	}
	return p.txn.nextProposal
}

// markProposed is called when the transaction's commit has its place among the node's proposals.
func (t *Txn) markProposed() {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	t.proposals++
	t.isBroken = false
	if t.nextProposal != nil {
		close(t.nextProposal)
		t.nextProposal = nil
	}
	for _, p := range t.after {
		p.proposalsSeen = p.txn.proposals
	}
}

// letOthersRecompute lets the next of the stale transactions that recompute or run one at a time begin.
func (t *Txn) letOthersRecompute() {
	t.endTurn(false)
	t.d.reruns.freeKeys(t.id())
}

// unfinishedPredecessors names the predecessors that the state has to see finished before the transaction.
func (t *Txn) unfinishedPredecessors() (runs []fsm.RunID) {
	for _, p := range t.after {
		if p.isUnfinished() {
			runs = append(runs, p.txn.id())
		}
	}
	return runs
}

// expectedItem returns what a key will hold at the transaction's commit, if that depends on a predecessor's write.
func (t *Txn) expectedItem(key string) (it item, found bool) {
	if len(t.after) == 0 {
		return item{}, false
	}
	q := t.d.queues[key]
	i := q.index(t)
	for _, s := range slices.Backward(q.items[:i]) {
		if _, wrote := s.txn.written(key); wrote {
			return q.before(i), true
		}
	}
	return item{}, false
}
