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
	// positionShare makes a session report its position whenever it has read 1/positionShare of the journal's size.
	// After a node's death, the node that resumes the session counts from the last reported position.
	positionShare = 8
)

// storedSession is a session that the replicated state stores, so that any node can resume it. It reads its events
// from the bot's feed. A position is that of an event in the journal, and a number is a gateway's sequence number.
type storedSession struct {
	*session
	follower
	numbers numbering
	feed    *feed

	next uint64 // the position to look at next
	// replaying means that the client has resumed, and is being sent what it has missed. RESUMED follows the event at
	// the position replayUpTo.
	replaying  bool
	replayUpTo uint64
	touchedAt  time.Time // time of the last heartbeat that was reported to the cluster
	bytesRead  int64     // bytes of the journal that were read since the position was last reported
}

// numbering is how a stored session's events get their numbers: a countedSession or a positionalSession.
type numbering interface {
	// begin numbers the burst of a new session, which is READY and the guilds.
	begin(ctx context.Context, c *conn, b *burst) *ending
	// resume finds the position at which a client continues whose last number is lastS, as far as that can be done in
	// one view of the state.
	resume(b *fsm.Bot, cs *fsm.ClientSession) fsm.ResumeResult
	// rewind does the rest of resume's work. It reports false if the journal has dropped events that the client lacks.
	rewind(c *conn) bool
	// replayed sets lastS for RESUMED. It reports false if the client has named a number that the session hasn't
	// reached.
	replayed() bool
	// number sets lastS for the event at pos. It reports false if the client already has the event.
	number(pos uint64) bool
	// answered sets lastS for Discord's answer to the client's own request for members.
	answered(pos uint64)
	// confirmed returns what to report to the cluster for a heartbeat with the payload d.
	confirmed(d []byte) *touch
	// position returns what can be reported to the cluster without a heartbeat, or nil if there is nothing.
	position() *touch
}

// store gives the session its mode: a storedSession for cs, which is the session's record in the replicated state.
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
	s.touchedAt = c.s.o.Backend.Wall()
}

// touched returns the touch for a heartbeat with payload d, or nil if one was reported recently.
func (s *storedSession) touched(d []byte, now time.Time) *touch {
	if now.Sub(s.touchedAt) < touchEvery {
		return nil
	}
	s.touchedAt = now
	return s.numbers.confirmed(d)
}

// touchAt returns a touch whose expiry counts from the last reported heartbeat.
func (s *storedSession) touchAt(seq, through int64) *touch {
	return &touch{
		bot: s.client.Bot, sid: s.sid, attach: s.attach, until: s.touchedAt.Add(sessionLife).UnixMilli(),
		seq: seq, through: through,
	}
}

// send implements mode. It also sends RESUMED when a client that has resumed has got all that it had missed.
func (s *storedSession) send(c *conn) <-chan struct{} {
	if s.replaying && s.next > s.replayUpTo {
		if !s.numbers.replayed() {
			c.end(badSeq())
			return always
		}
		s.replaying = false
		c.dispatch(discord.EventResumed, s.lastS, &body{d: []byte(`{"_trace":["botnode"]}`)})
	}
	items, wake, lost := s.feed.after(&s.follower, s.next)
	if e := s.ended.Load(); e != nil {
		c.end(e)
		return always
	}
	if lost {
		c.end(invalidSession())
		return always
	}
	if len(items) == 0 {
		return wake
	}
	c.batch(func() {
		sent := 0 // bytes; the batch is bounded, because heartbeats are answered only between two batches
		for _, it := range items {
			resumedIsDue := s.replaying && it.Pos > s.replayUpTo
			if c.ending != nil || resumedIsDue || sent >= burstSize {
				return
			}
			s.next = it.Pos + 1
			s.bytesRead += it.Weight()
			s.sendEvent(c, it)
			sent += len(it.Raw)
		}
	})
	if s.bytesRead >= s.feed.retain.Load()/positionShare && c.s.touches.add(s.numbers.position()) {
		s.bytesRead = 0
	}
	return always
}

// eventForgotten is sent in place of an event whose data was erased, so that the session's numbers have no gap.
// Libraries ignore a type that they don't know, but would fail at a known type without its fields.
const eventForgotten = "BOTNODE_FORGOTTEN"

// sendEvent sends an event, if the session gets it.
func (s *storedSession) sendEvent(c *conn, it *item) {
	event := it.Type
	b := body{d: it.Raw, shared: &it.deflation}
	switch {
	case protocol.ForRequester(it.Type):
		d, mine := c.takeMemberAnswer(it.Type, it.Raw)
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
