package fsm

import (
	"slices"

	"github.com/botnode/botnode/cache"
)

// Renewal says how a cluster continues from a state that was read from a file, after a restore or a recovery.
type Renewal struct {
	// ClusterID is the id of the cluster that takes the state.
	ClusterID string
	// Generation is the new generation: above the state's, and above any that the cluster has had.
	Generation uint64
	// Index replaces the state's index if it is higher, so that readers never see the index go
	// back.
	Index uint64
	// Members are the nodes of the cluster; what is known of others is forgotten.
	Members []string
	// Alone revokes the certificates of all nodes but Members, since the cluster of those nodes is gone.
	Alone bool
	// KeepSessions lets the shards resume the sessions on record.
	KeepSessions bool
}

// renewalSkip is how many positions and versions a new generation skips: more than can have been
// assigned since the state was saved. So a journal reader that resumes at its position, or a writer
// with If-Match, never finds a different event or value under a number that it knows.
const renewalSkip = 1 << 32

// Renew starts a new generation in a state that belongs to no machine yet, and captures it. A node
// that installs the snapshot is in the new generation at once. If Renew were a command after the
// restore, older proposals could commit in between, with their generation still in force.
func (s *State) Renew(index uint64, r Renewal) (*Capture, Result) {
	res := s.renew(r)
	if res.Code != OK {
		return nil, res
	}
	return s.capture(max(index, r.Index)), res
}

// renew starts the new generation in s.
func (s *State) renew(r Renewal) Result {
	files := make(map[*Bot]Files)
	for _, b := range s.bots {
		b.abandonExecs() // first, so that a recovery too undoes an interrupted migration
		files[b] = b.Files
	}
	if res := (&Renew{Generation: r.Generation, KeepSessions: r.KeepSessions}).apply(s); res.Code != OK {
		return res
	}
	s.changes.reset()
	s.ClusterID = r.ClusterID
	if r.Alone {
		s.trust.keep(r.Members)
		// Alone is set for a recovery, which undoes no writes, and the worker's folder may have writes that this log
		// lacks. So undo what Renew has done to the files: they keep their claim and their revisions.
		for b, was := range files {
			b.Files = was
		}
	}
	for _, b := range s.botsAndRemoved() {
		b.LastPos += renewalSkip
		b.kv.rev += renewalSkip
		b.moveConsumersToEnd()
	}
	for id := range s.nodes {
		if !slices.Contains(r.Members, id) {
			delete(s.nodes, id)
		}
	}
	return Result{}
}

// Renew is State.Renew for a machine that applies no more entries.
func (m *Machine) Renew(r Renewal) Result {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.index = max(m.index, r.Index)
	return m.state.renew(r)
}

// Counts tell how much is in a state.
type Counts struct{ Bots, Shards, Guilds, Keys, Unacked, DeadLetters int }

// Counts returns how much is in the state.
func (s *State) Counts() Counts {
	c := Counts{Bots: len(s.bots)}
	for _, b := range s.bots {
		guilds, _ := b.cache.Count(cache.Guilds)
		unacked, _ := b.Pending()
		c.Shards += len(b.Shards())
		c.Guilds += guilds
		c.Keys += b.KeyCount()
		c.Unacked += unacked
		c.DeadLetters += b.DeadCount()
	}
	return c
}

// Generation returns the generation of the captured state.
func (c *Capture) Generation() uint64 { return c.generation }

// Counts returns how much is in the captured state.
func (c *Capture) Counts() Counts { return c.counts }
