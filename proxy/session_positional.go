package proxy

import (
	"context"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// positionalSession is the numbering of a session that was opened before version 5 of the cluster's rules. An event's
// sequence number is its position in the journal minus base, so the numbers skip the events that the session doesn't
// get. Its methods implement the interface numbering.
type positionalSession struct {
	*storedSession
	base  int64
	first int64 // a client with a lower number hasn't got all of the burst (READY and the guilds) yet
}

// seq returns the sequence number of a position.
func (s *positionalSession) seq(pos uint64) int64 { return int64(pos) - s.base }

func (s *positionalSession) begin(_ context.Context, _ *conn, b *burst) *ending {
	if int64(len(b.guilds)+1) > s.first { // the session has more guilds than numbers were reserved for
		return notStarted()
	}
	b.last = s.seq(s.next - 1)
	return nil
}

func (s *positionalSession) resume(b *fsm.Bot, cs *fsm.ClientSession) (outcome fsm.ResumeResult) {
	s.next, outcome = b.ResumeClient(cs, s.lastS)
	return outcome
}

func (*positionalSession) rewind(*conn) bool { return true }

func (s *positionalSession) replayed() bool {
	s.lastS = max(s.lastS, s.seq(s.next-1))
	return true
}

func (s *positionalSession) number(pos uint64) bool {
	s.lastS = s.seq(pos)
	return true
}

func (s *positionalSession) answered(pos uint64) { s.lastS = s.seq(pos) }

// confirmed returns the touch for the sequence number d that a heartbeat confirms. A client that confirms the last
// event which it was sent lacks nothing up to the last position that the session has read.
func (s *positionalSession) confirmed(d []byte) *touch {
	n, ok := jsonscan.Int(d)
	switch {
	case !ok || n <= 0 || n > s.lastS || s.replaying:
		return s.touchAt(0, 0)
	case n == s.lastS && n >= s.first:
		return s.touchAt(n, s.seq(s.next-1))
	}
	return s.touchAt(n, 0)
}

func (*positionalSession) position() *touch { return nil }
