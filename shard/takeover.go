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
	Gap      time.Duration // how long the shard was silent, up to the first event or READY
	Replayed int           // events that came before RESUMED, within replayWait
	At       time.Time
}

// replayWait bounds how long the report of a take-over, and so the program's OnStart, waits for RESUMED. Without a
// bound it might wait for long, since a full backlog stops the reading before RESUMED.
const replayWait = time.Second

// takeoverRecorder measures the take-overs of one shard: how long the shard was without events when it came to this
// node, and how many events Discord replayed.
type takeoverRecorder struct {
	generation, epoch uint64 // of the last Grant
	why               fsm.Why
	from              fsm.NodeRef
	grantedAt         protocol.Time // when the Grant was applied
	mine              bool          // the Grant names this process
	kept              bool          // the Grant before it named this process too

	silentSince protocol.Time // since when this node's shard has had no events; 0 while they flow
	liveAt      protocol.Time // when the shard went live

	awaitsLive bool // granted, and not live yet
	replaying  bool // RESUMED hasn't come yet
	unreported bool // live, and not reported yet
	replayed   int  // replayed events
	last       *Takeover
}

// applied notes a new Grant.
func (t *takeoverRecorder) applied(now protocol.Time, v protocol.View, self fsm.NodeRef) {
	if v.Epoch <= t.epoch && v.Generation == t.generation { // a restore turns epochs back
		return
	}
	mine := v.Owner == self
	silent := now
	if t.mine && t.silentSince != 0 {
		silent = t.silentSince // the Grant only adopts entries, and ends no silence
	}
	*t = takeoverRecorder{
		generation: v.Generation, epoch: v.Epoch, why: v.Why, from: v.From, grantedAt: now, mine: mine,
		kept:        mine && t.mine,
		silentSince: silent, awaitsLive: mine, replaying: mine, last: t.last,
	}
}

// failover reports whether the shard has come from an owner that failed, and isn't live yet. Its silence then began
// before the Grant.
func (t *takeoverRecorder) failover() bool {
	return t.awaitsLive && !t.kept && t.why == fsm.WhyFailover
}

// read counts the events that Discord replays on the connection conn. A new session has none.
func (t *takeoverRecorder) read(in protocol.Input, conn uint64) {
	if !t.replaying {
		return
	}
	switch in := in.(type) {
	case protocol.ReadyRead:
		t.replaying = in.Conn != conn
	case protocol.EventRead:
		if in.Conn != conn {
			return
		}
		t.replaying = in.Event.Type != discord.EventResumed
		if t.replaying {
			t.replayed++
		}
	}
}

// live records that events flow again. It returns the take-over so far, or nil for a mere reconnect.
func (t *takeoverRecorder) live(now protocol.Time, log *zap.Logger) *Takeover {
	gap := now - t.silentSince
	t.silentSince = 0
	if !t.awaitsLive {
		return nil
	}
	t.awaitsLive = false
	t.unreported = true
	t.liveAt = now
	t.last = &Takeover{Why: t.why, From: t.from, Gap: gap, At: time.Now()}
	log.Info("shard is live", zap.Uint64("epoch", t.epoch), zap.Stringer("why", t.why),
		zap.Stringer("from", t.from), zap.Duration("gap", t.last.Gap))
	return t.last
}

// complete returns the take-over once, when its replay is over or has taken replayWait. Otherwise it returns nil.
func (t *takeoverRecorder) complete(now protocol.Time) *Takeover {
	if !t.unreported {
		return nil
	}
	if t.replaying && now < t.liveAt+replayWait {
		return nil
	}
	whole := *t.last // a copy, since the published status points to the old one
	whole.Replayed = t.replayed
	t.last = &whole
	t.unreported = false
	t.replaying = false
	return t.last
}
