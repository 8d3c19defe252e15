package consensus

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// acks records, for each follower, the send time of the newest request that the follower has accepted.
//
// A check of the leadership needs these times. Raft's own check counts every heartbeat that is answered after the check
// began, even a heartbeat that was sent before. Such an answer may have waited in a socket while another leader was
// elected.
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
	old := a.newest[id]
	laterInSameTerm := term == old.term && sent.After(old.sent)
	if term > old.term || laterInSameTerm {
		a.newest[id] = ack{term, sent}
	}
}

// beginCheck records that a check of the leadership begins, which needs a new request to every follower. It returns the
// present time.
func (a *acks) beginCheck() time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.asked = time.Now()
	return a.asked
}

// current reports whether a heartbeat to a follower would tell nothing new. That is so if the follower has accepted a
// request of this term that was sent within the given time, and after the newest check began.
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
	voters := 0
	confirmed := 0
	for _, s := range servers {
		if !s.Voter {
			continue
		}
		voters++
		got := a.newest[raft.ServerID(s.ID)]
		accepted := got.term == term && !got.sent.Before(since)
		if s.ID == self || accepted {
			confirmed++
		}
	}
	return 2*confirmed > voters
}
