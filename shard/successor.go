package shard

import (
	"go.uber.org/zap"

	"github.com/botnode/botnode/discord/gateway"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// A successor is a second session of a shard, which runs beside the present session and then replaces it. This file
// carries out what protocol.Owner decides about it.

// disconnectNext drops the successor session's connection, and ends that session if end is set.
func (ol *ownerLoop) disconnectNext(end bool) {
	if l := ol.next; l != nil {
		ol.next = nil
		l.end(end)
	}
}

// promoteSuccessor makes the successor's connection the shard's.
func (ol *ownerLoop) promoteSuccessor() {
	l := ol.next
	if l == nil {
		return
	}
	ol.current = l
	ol.next = nil
	l.next.Store(false)
	ol.presence = presenceState{}
	ol.presence.identified(l.identified, l.presence)
	ol.log.Info("shard switched to a new session; no events were lost")
	if c := l.conn.Load(); c != nil {
		ol.conn.Store(c)
		ol.wg.Go(func() { ol.verifyMembers(l.ctx, c) })
	}
}

// takeRepairTurn implements protocol.Owner.TakeRepairTurn. A shard that is refused asks again at its next Tick.
func (ol *ownerLoop) takeRepairTurn() bool {
	holder, _ := ol.m.repairing.LoadOrStore(ol.ref.Bot, ol)
	ol.hasRepairTurn = holder == ol
	return ol.hasRepairTurn
}

// releaseRepairTurn leaves the turn to another shard, if this one has it and no longer needs it.
func (ol *ownerLoop) releaseRepairTurn() {
	if ol.hasRepairTurn && !ol.owner.NeedsRepairTurn() {
		ol.hasRepairTurn = false
		ol.m.repairing.Delete(ol.ref.Bot)
	}
}

// warnVoiceCalls warns of the voice calls that end because a shard's guilds get a new session.
func (ol *ownerLoop) warnVoiceCalls(to fsm.ShardKey) {
	calls := 0
	ol.m.o.Machine.View(func(_ uint64, s *fsm.State) {
		if b := s.Bot(ol.ref.Bot); b != nil {
			calls = protocol.VoiceCalls(b, to)
		}
	})
	if calls > 0 {
		ol.log.Warn("switching to a new session, which disconnects the bot's voice calls",
			zap.String("code", "voice_calls_end"), zap.Int("calls", calls))
	}
}

// successorRefused reports that Discord rejects the successor session with the current settings.
func (ol *ownerLoop) successorRefused(c gateway.Closure) {
	why := reasonOf(c)
	ol.refused.Store(&why)
	ol.log.Error("discord rejected the shard's new session; keeping the current one",
		zap.Int("close_code", int(c.Code)), zap.String("why", why), zap.String("code", "successor_refused"))
}

// prepare has the owner loop of a future shard of a growing bot connect up to HELLO, so that it can take over the
// shard's session at once. With gone, prepare instead tells that owner loop that the session's old connection has
// ended.
func (m *Manager) prepare(ref fsm.ShardRef, gone bool) {
	ol := m.ensureOwnerLoop(ref)
	if ol == nil {
		return
	}
	v := m.view(ref)
	if gone {
		ol.mail.push(protocol.HandedOver{Epoch: v.Epoch})
		return
	}
	ol.mail.push(protocol.Announced{Epoch: v.Epoch + 1})
}
