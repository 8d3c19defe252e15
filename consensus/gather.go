package consensus

import "time"

// gatherFor is how long the leader holds back a shared entry, which is one given to ProposeShared. Nodes send their
// shared entries at the same moments by their own clocks, so this time covers the differences between their clocks and
// timers.
const gatherFor = 3 * time.Millisecond

// ProposeShared is Propose for an entry that entries of other nodes are about to follow. The entry waits for them until
// gatherFor has passed or Propose is called, so that one write to the disk and one message to each follower serve all.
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
}

// handOverGathered ends the wait of the shared entries.
func (p *proposals) handOverGathered() {
	p.order.Lock()
	defer p.order.Unlock()
	p.handOver()
}
