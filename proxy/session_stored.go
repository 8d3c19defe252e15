package proxy

import (
	"context"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/protocol"
)

const (
	// sessionLife is how long a session without a heartbeat can be resumed.
	sessionLife = 10 * time.Minute
	// touchEvery is the least time between two heartbeats of a session that are reported to the cluster.
	touchEvery = 15 * time.Second
	// positionShare makes a session report its position after each 1/positionShare of the journal. After a node's
	// death, the node that resumes the session counts from the last position.
	positionShare = 8
)

// storedSession is a session that the state stores, so that any node can resume it. It reads its bot's feed.
type storedSession struct {
	*session
	follower
	numbers numbering
	feed    *feed

	next   uint64 // the position to look at next
	replay bool   // RESUMED is due once next is above upTo
	upTo   uint64
	touch  time.Time // time of the last heartbeat reported to the cluster
	passed int64     // bytes of the journal read since the last reported position
}

// numbering is how a stored session's events get their numbers: a countedSession or a positionalSession.
type numbering interface {
	// begin numbers the burst of a new session.
	begin(ctx context.Context, c *conn, b *burst) *ending
	// resume finds where the client continues after lastS, as far as one view can, and rewind does the rest. That
	// reports false if the journal has dropped events that the client lacks.
	resume(b *fsm.Bot, cs *fsm.ClientSession) fsm.ResumeResult
	rewind(c *conn) bool
	// replayed numbers RESUMED. It reports false if the client has named a number that the session hasn't reached.
	replayed() bool
	// number numbers the event at pos. It reports false if the client already has the event.
	number(pos uint64) bool
	// answered numbers an answer to the client's own request.
	answered(pos uint64)
	// confirmed returns the touch for a heartbeat with payload d.
	confirmed(d []byte) *touch
	// position returns the touch that needs no heartbeat, or nil if there is none.
	position() *touch
}

// store makes the session the one that the state has.
func (s *session) store(cs *fsm.ClientSession, attach uint64, b *fsm.Bot, generation uint64) *storedSession {
	stored := &storedSession{session: s, follower: follower{sid: cs.SID, attach: attach, generation: generation}}
	s.mode = stored
	if cs.Counted() {
		stored.numbers = &countedSession{storedSession: stored}
		s.self = cs.Self
		s.userShard = cs.Teller
		return stored
	}
	stored.numbers = &positionalSession{storedSession: stored, base: cs.Base, first: int64(cs.First) - cs.Base}
	s.userShard = b.Teller()
	s.self = b.Cache().SelfID()
	return stored
}

// start adds the session to its bot's feed.
func (s *storedSession) start(c *conn) {
	s.key = s.client.Hash
	s.end = c.stop
	s.feed = c.s.follow(s.client.Bot)
	s.feed.add(&s.follower)
	c.s.o.Backend.View(func(st *fsm.State) {
		// Another connection may have taken the session meanwhile, and the feed checks only at the next change.
		if e := s.stopReason(st, s.client.Bot); e != nil {
			s.finish(e)
		}
	})
	s.touch = c.s.o.Backend.Wall()
}

// touched returns the touch for a heartbeat with payload d, or nil if one was reported recently.
func (s *storedSession) touched(d []byte, now time.Time) *touch {
	if now.Sub(s.touch) < touchEvery {
		return nil
	}
	s.touch = now
	return s.numbers.confirmed(d)
}

// touchAt returns a touch whose expiry counts from the last reported heartbeat.
func (s *storedSession) touchAt(seq, through int64) *touch {
	return &touch{
		bot: s.client.Bot, sid: s.sid, attach: s.attach, until: s.touch.Add(sessionLife).UnixMilli(),
		seq: seq, through: through,
	}
}

func (s *storedSession) send(c *conn) <-chan struct{} {
	if s.replay && s.next > s.upTo {
		if !s.numbers.replayed() {
			c.end(badSeq())
			return always
		}
		s.replay = false
		c.dispatch(discord.EventResumed, s.lastS, &body{d: []byte(`{"_trace":["botnode"]}`)})
	}
	items, wake, lost := s.feed.after(&s.follower, s.next)
	if e := s.ended.Load(); e != nil {
		c.end(e)
		return always
	}
	if lost {
		c.end(invalid())
		return always
	}
	if len(items) == 0 {
		return wake
	}
	c.batch(func() {
		n := 0 // heartbeats are answered between two batches
		for _, it := range items {
			if c.over != nil || s.replay && it.Pos > s.upTo || n >= burstSize {
				return
			}
			s.next = it.Pos + 1
			s.passed += it.Weight()
			s.sendEvent(c, it)
			n += len(it.Raw)
		}
	})
	if s.passed >= s.feed.retain.Load()/positionShare && c.s.touches.add(s.numbers.position()) {
		s.passed = 0
	}
	return always
}

// eventForgotten is sent in place of a blanked event, so that the session's numbers have no gap. Libraries ignore a
// type that they don't know, and would fail at a known one without its fields.
const eventForgotten = "BOTNODE_FORGOTTEN"

// sendEvent sends an event, if the session gets it.
func (s *storedSession) sendEvent(c *conn, it *item) {
	event := it.Type
	b := body{d: it.Raw, shared: &it.deflation}
	switch {
	case protocol.ForRequester(it.Type):
		d, mine := c.asked.answer(it.Type, it.Raw)
		if !mine {
			return
		}
		b = body{d: d}
		s.numbers.answered(it.Pos)
	case !s.passes(it.Entry), !s.numbers.number(it.Pos):
		return
	case it.Blanked():
		event = eventForgotten
		b = body{d: []byte("{}")}
	default:
		if d, same := s.content(it.Entry); !same {
			b = body{d: d}
		}
	}
	c.dispatch(event, s.lastS, &b)
}
