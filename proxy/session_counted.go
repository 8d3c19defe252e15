package proxy

import (
	"context"

	"github.com/botnode/botnode/fsm"
)

// countedSession is the numbering that gives each event which passes the session's filter the next sequence number. The
// same events pass on every node, so they get the same numbers wherever the session is resumed. Its methods implement
// the interface numbering.
type countedSession struct {
	*storedSession
	// count is the number of the last event before the position next, whether this connection has sent it or not.
	count int64
}

// begin commits which number belongs to the session's first position, before the client is sent anything. A node that
// resumes the session counts from there.
func (s *countedSession) begin(ctx context.Context, c *conn, b *burst) *ending {
	s.count = b.size(s.session)
	b.last = s.count
	cmd := &fsm.BeginClient{Bot: s.client.Bot, SID: s.sid, Attach: s.attach, Number: s.count, Pos: s.next - 1}
	res, err := c.s.o.Backend.Apply(ctx, func(*fsm.State) fsm.Command { return cmd })
	return c.refusal(ctx, res, err)
}

func (s *countedSession) resume(b *fsm.Bot, cs *fsm.ClientSession) fsm.ResumeResult {
	at, outcome := b.ResumeCounted(cs, s.lastS)
	s.next = at.Pos + 1
	s.count = at.Number
	return outcome
}

// rewind handles a client whose last number is below the one that the state has for the session. It walks back through
// the journal to the position of the client's number.
func (s *countedSession) rewind(c *conn) bool {
	at := fsm.ClientCursor{Number: s.count, Pos: s.next - 1}
	lost := false
	for at.Number > s.lastS && !lost {
		lost = true
		c.viewState(s.client.Bot, func(st *fsm.State, b *fsm.Bot) {
			if st.Generation == s.generation {
				at, lost = b.StepBack(at, s.lastS, feedPage, s.passes)
			}
		})
	}
	s.count = at.Number
	s.next = at.Pos + 1
	return !lost
}

func (s *countedSession) replayed() bool { return s.count >= s.lastS }

func (s *countedSession) number(uint64) bool {
	s.count++
	if s.count <= s.lastS {
		return false
	}
	s.lastS = s.count
	return true
}

// answered leaves the last number as it is. Other nodes don't know of this connection's request, so they couldn't count
// its answer.
func (*countedSession) answered(uint64) {}

func (s *countedSession) confirmed([]byte) *touch { return s.position() }

func (s *countedSession) position() *touch { return s.touchAt(s.count, int64(s.next-1)) }
