package shard

import (
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// Takeover describes the last time that a shard came to this node.
type Takeover struct {
	Why      fsm.Why
	From     fsm.NodeRef
	Gap      time.Duration // from the applied Grant to the first event or READY
	Replayed int           // events that came before RESUMED
	At       time.Time
}

// takeoverRecorder measures take-overs of one shard.
type takeoverRecorder struct {
	epoch     uint64
	since     protocol.Time
	wait      bool // granted, and not live yet
	replaying bool // live, and RESUMED hasn't come yet
	why       fsm.Why
	from      fsm.NodeRef
	count     int
	last      *Takeover
}

// applied notes a Grant to this node.
func (t *takeoverRecorder) applied(now protocol.Time, v protocol.View, self fsm.NodeRef) {
	if v.Epoch <= t.epoch {
		return
	}
	t.epoch = v.Epoch
	t.wait, t.replaying = v.Owner == self, false
	t.since, t.count, t.why, t.from = now, 0, v.Why, v.From
}

// live records that events flow again. It returns the take-over so far, or nil for a mere reconnect.
func (t *takeoverRecorder) live(now protocol.Time, log *zap.Logger) *Takeover {
	if !t.wait {
		return nil
	}
	t.wait, t.replaying = false, true
	t.last = &Takeover{Why: t.why, From: t.from, Gap: now - t.since, At: time.Now()}
	log.Info("shard is live", zap.Uint64("epoch", t.epoch), zap.Stringer("why", t.why),
		zap.Stringer("from", t.from), zap.Duration("gap", t.last.Gap))
	return t.last
}

// replay counts the events that Discord replays on the live connection conn. It returns the complete take-over at
// RESUMED, or at once for a new session, and else nil.
func (t *takeoverRecorder) replay(in protocol.Input, conn uint64, newSession bool) *Takeover {
	if !t.replaying {
		return nil
	}
	if !newSession {
		e, ok := in.(protocol.EventRead)
		if !ok || e.Conn != conn {
			return nil
		}
		if e.Event.Type != discord.EventResumed {
			t.count++
			return nil
		}
	}
	whole := *t.last // a copy, since the published status points to the old one
	whole.Replayed = t.count
	t.last, t.replaying = &whole, false
	return t.last
}
