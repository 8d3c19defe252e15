package shard

import (
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/shard/protocol"
	"github.com/botnode/botnode/shard/silence"
)

// silenceMonitor watches the applied events of all shards. It finds the kinds of events that a shard of this node has
// stopped getting although other shards still get them.
type silenceMonitor struct {
	mu       sync.Mutex // guards what follows
	detector *silence.Detector
	shards   map[fsm.ShardRef]*shardSilence
}

// shardSilence holds the findings for one of this node's shards.
type shardSilence struct {
	since   int64  // the minute since which this session has been connected
	session uint64 // the session's number
	missing []string
}

func newSilenceMonitor() *silenceMonitor {
	return &silenceMonitor{detector: silence.New(), shards: make(map[fsm.ShardRef]*shardSilence)}
}

func minuteOf(t time.Time) int64 { return t.Unix() / 60 }

func shardOf(ref fsm.ShardRef) silence.Shard {
	return silence.Shard{Bot: ref.Bot, Layout: ref.Shard.Layout, Index: ref.Shard.Index}
}

// record records applied events.
func (e *silenceMonitor) record(now time.Time, batches []*fsm.Events) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, c := range batches {
		kinds := e.detector.Of(shardOf(fsm.ShardRef{Bot: c.Bot, Shard: c.Shard}))
		for i := range c.Evs {
			kinds.Record(minuteOf(now), c.Session, c.Evs[i].Type, uint64(c.Evs[i].Guild))
		}
	}
}

// MissingEvents returns the kinds of events that a shard of this node doesn't get though others do.
func (m *Manager) MissingEvents(ref fsm.ShardRef) []string {
	m.silence.mu.Lock()
	defer m.silence.mu.Unlock()
	if h := m.silence.shards[ref]; h != nil {
		return slices.Clone(h.missing)
	}
	return nil
}

// check returns the kinds of events that a shard lacks, whether that list has changed and isn't empty, and whether a
// new session may help. intents are the session's: a kind that the session didn't ask for isn't missing.
func (e *silenceMonitor) check(
	now int64, ref fsm.ShardRef, session, intents uint64,
) (lacks []string, changed, curable bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	h := e.shards[ref]
	if h == nil || h.session != session {
		h = &shardSilence{since: now, session: session}
		e.shards[ref] = h
	}
	before := h.missing
	h.missing = nil
	for _, l := range e.detector.Missing(now, shardOf(ref), h.since, session) {
		if discord.Intents(intents).Brings(l.Kind, true) {
			h.missing = append(h.missing, l.Kind)
			if !l.NewSession {
				curable = true
			}
		}
	}
	return h.missing, !slices.Equal(before, h.missing) && len(h.missing) > 0, curable
}

// remove notes that a shard isn't connected, or not this node's.
func (e *silenceMonitor) remove(ref fsm.ShardRef) {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.shards, ref)
}

// keep forgets the shards that a bot doesn't have any more.
func (e *silenceMonitor) keep(bot string, layout uint32) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.detector.Keep(bot, layout)
}

// silenceCheckInterval is how often a node checks whether a new minute has begun.
const silenceCheckInterval = time.Second

// watchSilence looks once a minute for kinds of events that a shard of this node lacks.
func (m *Manager) watchSilence() {
	tick := pause.NewTicker(silenceCheckInterval)
	defer tick.Stop()
	for last := int64(0); ; {
		select {
		case <-m.ctx.Done():
			return
		case <-tick.C:
		}
		if now := minuteOf(m.o.Clock()); now != last {
			last = now
			m.checkSilence(now)
		}
	}
}

// checkSilence warns of the kinds of events that this node's shards lack, and renews their sessions if RenewSilent is
// set.
func (m *Manager) checkSilence(now int64) {
	for ref, s := range m.Status() {
		if !s.Mine || s.Phase != protocol.Live || s.Full {
			m.silence.remove(ref)
			continue
		}
		v := m.view(ref)
		lacks, changed, curable := m.silence.check(now, ref, v.Session, v.Begun)
		if changed {
			m.log.Warn("shard stopped receiving an event type that other shards still receive",
				zap.String("code", "events_missing"),
				zap.String("bot", ref.Bot), zap.Uint32("shard", ref.Shard.Index), zap.Strings("kinds", lacks),
				zap.Bool("renews", m.o.RenewSilent && curable))
		}
		if m.o.RenewSilent && curable {
			m.renewSession(ref)
		}
	}
	m.o.Machine.View(func(_ uint64, s *fsm.State) {
		for _, name := range s.BotNames() {
			if b := s.Bot(name); b.Next == 0 {
				m.silence.keep(name, b.Layout)
			}
		}
	})
}

// renewSession announces a successor session for a shard, unless the bot is already replacing a session or has only its
// reserve of session starts left. The caller retries every minute.
func (m *Manager) renewSession(ref fsm.ShardRef) {
	var cmd []byte
	m.o.Machine.View(func(_ uint64, s *fsm.State) {
		b := s.Bot(ref.Bot)
		if b == nil {
			return
		}
		replacing := b.Next != 0 || slices.ContainsFunc(b.Shards(), func(sh fsm.Shard) bool { return sh.IsRenewing() })
		if replacing || b.Budget.Remaining <= b.Config.IdentifyReserve {
			return
		}
		cmd = fsm.Encode(s.Generation, &fsm.Succession{
			Bot: ref.Bot, Rev: b.SuccessionRev, Total: ref.Shard.Layout, Shards: []uint32{ref.Shard.Index}, On: true,
		})
	})
	if cmd != nil {
		m.submit(cmd, func(fsm.Result, error) {})
	}
}
