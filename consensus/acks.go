package consensus

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// acks records, for each follower, the send time of the newest request that it accepted.
//
// When raft verifies the leadership, it counts every heartbeat answered after the check began, even one sent before.
// Such an answer may have waited in a socket while another leader was elected.
type acks struct {
	mu     sync.Mutex
	newest map[raft.ServerID]ack
	asked  time.Time // when the newest check of the leadership began
}

// ack is a request that a follower accepted from the leader of a term.
type ack struct {
	term uint64
	sent time.Time
}

func newAcks() *acks { return &acks{newest: make(map[raft.ServerID]ack)} }

// note records that a follower accepted a request.
func (a *acks) note(id raft.ServerID, term uint64, sent time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if old := a.newest[id]; term > old.term || term == old.term && sent.After(old.sent) {
		a.newest[id] = ack{term, sent}
	}
}

// beginCheck returns the present time, as the beginning of a check that needs a new request to every follower.
func (a *acks) beginCheck() time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.asked = time.Now()
	return a.asked
}

// current reports whether a heartbeat to a follower would tell nothing new: it has accepted a request of term that was
// sent within the given time, and after the newest check began.
func (a *acks) current(id raft.ServerID, term uint64, within time.Duration) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	got := a.newest[id]
	return got.term == term && !got.sent.Before(a.asked) && time.Since(got.sent) < within
}

// quorum reports whether a majority of the voters, self included, has accepted a request sent in term and no earlier
// than since.
func (a *acks) quorum(servers []Server, self string, term uint64, since time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	voters, yes := 0, 0
	for _, s := range servers {
		if !s.Voter {
			continue
		}
		voters++
		if got := a.newest[raft.ServerID(s.ID)]; s.ID == self || got.term == term && !got.sent.Before(since) {
			yes++
		}
	}
	return 2*yes > voters
}
