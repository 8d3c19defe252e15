package proxy

import (
	"context"

	"github.com/botnode/botnode/fsm"
)

// counter numbers the events of a counted session. The same events pass the session's filter on every
// node, so they get the same numbers.
type counter struct {
	counted bool  // if not, a number is a position less base
	count   int64 // the number of the last event before next, whether it was sent or not

	passed int64 // bytes of the journal read since the last reported position
}

// positionShare makes a session report its position after each 1/positionShare of the journal. After a node's
// death, the node that resumes the session counts from the last position.
const positionShare = 8

// reportPosition reports the session's position to the cluster when that is due.
func (c *conn) reportPosition(s *session) {
	if s.counted && s.passed >= s.feed.retain.Load()/positionShare && c.s.touches.add(s.position()) {
		s.passed = 0
	}
}

// position returns a touch with the session's number and journal position. Its expiry counts from the last
// reported heartbeat.
func (s *session) position() *touch {
	return &touch{
		bot: s.client.Bot, sid: s.sid, attach: s.attach, until: s.touch.Add(sessionLife).UnixMilli(),
		seq: s.count, through: int64(s.next - 1),
	}
}

// number assigns the next sequence number to the event at pos. It reports false if the client already has the event.
func (s *session) number(pos uint64) bool {
	if !s.counted {
		s.lastS = s.seq(pos)
		return true
	}
	s.count++
	if s.count <= s.lastS {
		return false
	}
	s.lastS = s.count
	return true
}

// answered numbers an answer to the client's own request. Other nodes can't count such an answer, so a
// counted session repeats the last number.
func (s *session) answered(pos uint64) {
	if !s.counted {
		s.lastS = s.seq(pos)
	}
}

// seqAhead reports whether the client resumed with a number that the session hasn't reached.
func (s *session) seqAhead() bool { return s.counted && s.count < s.lastS }

// rewind rewinds a session from the newest position in the state to the client's number, if that is lower.
// It reports false if the journal has dropped events that the client lacks.
func (c *conn) rewind(s *session) bool {
	at, lost := fsm.ClientCursor{Number: s.count, Pos: s.next - 1}, false
	for at.Number > s.lastS && !lost {
		lost = true
		c.viewState(s.client.Bot, func(st *fsm.State, b *fsm.Bot) {
			if st.Generation == s.generation {
				at, lost = b.StepBack(at, s.lastS, feedPage, s.passes)
			}
		})
	}
	s.count, s.next = at.Number, at.Pos+1
	return !lost
}

// beginCounted commits a counted session's first position before the client is sent anything. A node that
// resumes the session counts from there.
func (c *conn) beginCounted(ctx context.Context, s *session, b *burst) *ending {
	if !s.counted {
		return nil
	}
	s.count = b.size(s)
	s.first, s.base = s.count, int64(s.next-1)-s.count
	cmd := &fsm.BeginClient{Bot: s.client.Bot, SID: s.sid, Attach: s.attach, Number: s.count, Pos: s.next - 1}
	res, err := c.s.o.Backend.Apply(ctx, func(*fsm.State) fsm.Command { return cmd })
	return c.refusal(ctx, res, err)
}
