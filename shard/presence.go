package shard

import (
	"bytes"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// noPresence clears a presence (events/gateway-events.mdx, "Update Presence").
var noPresence = []byte(`{"since":null,"activities":[],"status":"online","afk":false}`)

// Discord accepts presenceChanges changes per presenceWindow on a connection, perhaps counting the presence in
// IDENTIFY. The window has half a second added, since payloads can bunch up in transit.
const (
	presenceChanges = 5
	presenceWindow  = 20*time.Second + 500*time.Millisecond
)

// presenceState is what an owner loop knows of the presence that its session shows.
type presenceState struct {
	raw    []byte          // the presence last sent; nil if unknown
	sent   []protocol.Time // times of the most recent changes, oldest first
	change *presenceUpdate // the change in flight, or nil
	behind bool            // a newer presence is waiting to be sent
}

// presenceUpdate is an op 3 in flight.
type presenceUpdate struct {
	done chan struct{} // closed when the send has succeeded or failed
	at   protocol.Time // when done was closed
}

// recordSent notes a change.
func (s *presenceState) recordSent(now protocol.Time) {
	s.sent = append(s.sent, now)
	s.sent = s.sent[max(0, len(s.sent)-presenceChanges):]
}

// identified notes the presence that a new session began with.
func (s *presenceState) identified(now protocol.Time, raw []byte) {
	s.raw = raw
	if raw != nil {
		s.recordSent(now)
	}
}

// maySend reports whether another change may be sent.
func (s *presenceState) maySend(now protocol.Time) bool {
	if s.change != nil {
		select {
		case <-s.change.done:
			s.recordSent(s.change.at)
			s.change = nil
		default:
			return false // one change at a time, or an older presence might arrive last
		}
	}
	return len(s.sent) < presenceChanges || now >= s.sent[0]+presenceWindow
}

// presence returns a shard's presence in the form that Discord accepts. An older version may have stored one without
// activities, which would end every session with op 9.
func presence(b *fsm.Bot, shard uint32) []byte {
	raw, _ := b.PresenceOf(shard)
	if len(raw) == 0 {
		return nil
	}
	whole, err := discord.CompletePresence(raw)
	if err != nil {
		return nil
	}
	return whole
}

// syncPresence brings a session's presence in line with the applied state. While changes have to wait, intermediate
// ones are skipped, and only the newest is sent.
func (ol *ownerLoop) syncPresence() {
	s := &ol.presence
	s.behind = false
	c := ol.conn.Load()
	if ol.owner.Phase() != protocol.Live || c == nil {
		return
	}
	var want []byte
	ol.m.o.Machine.View(func(_ uint64, st *fsm.State) {
		if b := st.Bot(ol.ref.Bot); b != nil {
			want = presence(b, ol.ref.Shard.Index)
		}
	})
	if bytes.Equal(want, s.raw) {
		return
	}
	s.behind = !s.maySend(ol.m.now())
	if s.behind {
		return
	}
	s.raw = want
	if want == nil {
		want = noPresence
	}
	x := &presenceUpdate{done: make(chan struct{})}
	s.change = x
	ol.wg.Go(func() {
		defer ol.notify() // there may be a newer presence by now
		defer close(x.done)
		if err := c.Send(ol.ctx, discord.OpPresenceUpdate, want); err != nil {
			// Nothing is retried here: after the next RESUME, the presence is sent in any case.
			ol.log.Debug("failed to send the presence update", zap.Error(err))
		}
		x.at = ol.m.now()
	})
}
