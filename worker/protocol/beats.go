package protocol

import (
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// A node that has lost contact with its cluster can't know whether its copies have been replaced. So it sends each
// supervisor a message, the beat, several times a second. The beat says whether the node is fresh, that is, in contact
// with its cluster and up to date. While the node isn't fresh, the supervisor pauses its copies.

// freshFor is how long one check of the node's contact counts. After a longer gap the node's process may have been
// suspended, and its copies replaced meanwhile.
const freshFor = time.Second

// recheckAfter is how often a node renews its check, and sends a beat, while it applies what it has missed.
const recheckAfter = freshFor / 2

// beats decides when a supervisor gets its next beat, and what that says.
type beats struct {
	nextAt Time
	// checkedAt is when the node's contact was last found to be good. freshUntil is checkedAt + freshFor once the node
	// has also applied all that was committed before it regained contact, and 0 while the node isn't fresh.
	checkedAt  Time
	freshUntil Time
	// sync is the wait for the commands that the node has missed while it wasn't fresh; nil if there is none.
	sync *Call
}

// schedule records the beat that is being sent. After a beat that isn't fresh, the next one comes soon.
func (b *beats) schedule(fresh bool, now Time) {
	b.sync = nil
	if fresh {
		b.freshUntil = b.checkedAt + freshFor
		b.nextAt = nextPeriod(now, beatEvery)
	} else {
		b.freshUntil = 0
		b.nextAt = now + RetryAfter
	}
}

// hasKeptContact reports whether the node is in contact, and its last check still counts.
func (b *beats) hasKeptContact(at Moment) bool { return at.Contact && at.Now < b.checkedAt+freshFor }

// isFresh reports whether the supervisor's copies may act: the node is in contact with its cluster, and knows whether
// they have been replaced.
func (s *Supervisor) isFresh(at Moment) bool {
	return at.Contact && (at.LeadsAlone || at.Now < s.beats.freshUntil)
}

// sendBeat sends the beat that is due. A node that has regained contact first applies what it has missed.
func (s *Supervisor) sendBeat(state *fsm.State) {
	h := s.host
	b := &s.beats
	if b.sync.pending() {
		s.recheckContact(state)
		return
	}
	if b.sync != nil {
		caughtUp := b.sync.succeeded() && b.hasKeptContact(h.at)
		if caughtUp {
			s.killReplacedCopies(state)
		}
		s.finishBeat(state, caughtUp)
		return
	}
	if !h.due(b.nextAt) {
		return
	}
	if !h.at.Contact {
		s.finishBeat(state, false)
		return
	}
	b.checkedAt = h.at.Now
	if s.isFresh(h.at) {
		s.finishBeat(state, true)
		return
	}
	b.freshUntil = 0
	b.sync = &Call{}
	h.emit(Sync{Call: b.sync, Within: syncWithin})
	h.due(b.checkedAt + recheckAfter)
}

// recheckContact lets the node go on applying what it has missed for as long as it keeps its contact. With a slow disk
// that takes longer than one check counts, and a new attempt would begin just as far behind.
func (s *Supervisor) recheckContact(state *fsm.State) {
	h := s.host
	b := &s.beats
	if !b.hasKeptContact(h.at) { // even a short break lets the leader replace a copy
		h.cancel(b.sync)
		s.finishBeat(state, false)
		return
	}
	if !h.due(b.checkedAt + recheckAfter) {
		return
	}
	b.checkedAt = h.at.Now
	h.due(b.checkedAt + recheckAfter)
	s.send(link.Message{Op: link.OpBeat, LeadsAlone: h.at.LeadsAlone})
}

// finishBeat sends a beat. It then ends the link of a remote supervisor whose key no longer allows it to run a worker.
func (s *Supervisor) finishBeat(state *fsm.State, fresh bool) {
	s.beats.schedule(fresh, s.host.at.Now)
	s.host.due(s.beats.nextAt)
	s.send(link.Message{Op: link.OpBeat, Fresh: fresh, LeadsAlone: s.host.at.LeadsAlone})
	if s.isRemote() && s.keyIsRevoked(state) {
		s.host.emit(Close{s.conn})
	}
}

// killReplacedCopies kills the copies that the replicated state has dropped, before a fresh beat would resume them.
func (s *Supervisor) killReplacedCopies(state *fsm.State) {
	for _, c := range s.copies {
		if _, listed := consumerOf(state, c.Ref).Copy(c.ID); !listed {
			s.send(link.Message{Op: link.OpStop, Copy: c.ID, Kill: true, Why: whyRemoved})
		}
	}
}

func (s *Supervisor) keyIsRevoked(state *fsm.State) bool {
	b := state.Bot(s.key.Bot)
	if b == nil {
		return true
	}
	key, _ := b.ClientKeyOf(s.key.Hash)
	return key.Rights&SupervisorRights != SupervisorRights
}
