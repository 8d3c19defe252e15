package consensus

import (
	"time"

	"github.com/hashicorp/raft"
)

// gatherFor is how long the leader holds back a shared entry, which is one given to ProposeShared. Nodes send their
// shared entries at the same moments by their own clocks, so this time covers the differences between their clocks and
// timers. It is also how often entries that wait for a commit (mustAwaitCommit) are looked at again.
const gatherFor = 3 * time.Millisecond

// ProposeShared is Propose for an entry that entries of other nodes are about to follow. The entry waits for them until
// gatherFor has passed or Propose is called, so that one write to the disk and one message to each follower serve all.
// After a slow append it may wait longer, as any entry may.
func (r *Raft) ProposeShared(entry []byte) *Future {
	if err := r.Fits(entry); err != nil {
		return failed(err)
	}
	return r.proposals.add(entry, true)
}

// proposal is an entry that raft doesn't have yet.
type proposal struct {
	future *Future
	entry  []byte
	at     time.Time
}

// mustAwaitCommit reports whether the gathered entries wait until raft has answered the earlier ones. After an append,
// raft chooses at random between committing that append and writing the entries in its queue. As long as entries keep
// coming, a commit can therefore wait for any number of further appends, which on a slow disk takes many seconds.
//
// The caller holds p.order.
func (p *proposals) mustAwaitCommit() bool {
	switch {
	case p.unanswered.Load() == 0:
		return false
	case len(p.gathered) >= maxEntries: // so that Propose blocks when the disk can't keep up
		return false
	case p.suspended.Load(): // the successor needs all entries before its election
		return false
	}
	// Only a leader waits, since a raft that has stopped may never answer.
	return !p.disk().WasQuick && p.raft.State() == raft.Leader
}

// handOverGathered is handOver for the timer gather, which doesn't hold p.order.
func (p *proposals) handOverGathered() {
	p.order.Lock()
	defer p.order.Unlock()
	p.handOver()
}
