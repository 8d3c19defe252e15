package shard

import (
	"go.uber.org/zap"

	"github.com/botnode/botnode/discord/gateway"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// unlinkNext drops the successor session's connection, and ends that session if end is set.
func (r *runner) unlinkNext(end bool) {
	if l := r.next; l != nil {
		r.next = nil
		l.end(end)
	}
}

// inherit makes the successor's connection the shard's.
func (r *runner) inherit() {
	l := r.next
	if l == nil {
		return
	}
	r.link, r.next = l, nil
	l.next.Store(false)
	r.showing = showing{}
	r.showing.identified(l.identified, l.presence)
	r.log.Info("a new session has taken over from the shard's last one; no event is missing")
	if c := l.conn.Load(); c != nil {
		r.conn.Store(c)
		r.wg.Go(func() { r.verifyMembers(l.ctx, c) })
	}
}

// tellCalls warns of the voice calls that end because a shard's guilds get a new session.
func (r *runner) tellCalls(to fsm.ShardKey) {
	calls := 0
	r.m.o.Machine.View(func(_ uint64, s *fsm.State) {
		if b := s.Bot(r.ref.Bot); b != nil {
			calls = protocol.VoiceCalls(b, to)
		}
	})
	if calls > 0 {
		r.log.Warn("a new session takes over, and the bot's voice calls end with the old one",
			zap.String("code", "voice_calls_end"), zap.Int("calls", calls))
	}
}

// refusedNext reports that Discord rejects the successor session with the current settings.
func (r *runner) refusedNext(c gateway.Closure) {
	why := reasonOf(c)
	r.refused.Store(&why)
	r.log.Error("discord refuses a new session for the shard, which goes on with the one that it has",
		zap.Int("close_code", int(c.Code)), zap.String("why", why), zap.String("code", "successor_refused"))
}

// prepare has the runner of a future shard connect up to HELLO, so that it can take over the shard's session at once.
// With gone it instead tells the runner that the session's old connection has ended.
func (m *Manager) prepare(ref fsm.ShardRef, gone bool) {
	r := m.runner(ref)
	if r == nil {
		return
	}
	v := m.view(ref)
	if gone {
		r.mail.push(protocol.HandedOver{Epoch: v.Epoch})
		return
	}
	r.mail.push(protocol.Announced{Epoch: v.Epoch + 1})
}
