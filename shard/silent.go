package shard

import (
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/shard/protocol"
	"github.com/botnode/botnode/shard/silence"
)

// ears watch the applied events of all shards, and find the kinds that a shard of this node has stopped getting.
type ears struct {
	mu     sync.Mutex // guards what follows
	watch  *silence.Watch
	shards map[fsm.ShardRef]*heard
}

// heard holds the findings for one of this node's shards.
type heard struct {
	since   int64  // the minute since which this session has been connected
	session uint64 // the session's number
	lacks   []string
}

func newEars() *ears {
	return &ears{watch: silence.New(), shards: make(map[fsm.ShardRef]*heard)}
}

func minuteOf(t time.Time) int64 { return t.Unix() / 60 }

func shardOf(ref fsm.ShardRef) silence.Shard {
	return silence.Shard{Bot: ref.Bot, Layout: ref.Shard.Layout, Index: ref.Shard.Index}
}

// hear records applied events.
func (e *ears) hear(now time.Time, batches []*fsm.Events) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, c := range batches {
		kinds := e.watch.Of(shardOf(fsm.ShardRef{Bot: c.Bot, Shard: c.Shard}))
		for i := range c.Evs {
			kinds.Hear(minuteOf(now), c.Session, c.Evs[i].Type, uint64(c.Evs[i].Guild))
		}
	}
}

// Lacks returns the kinds of events that a shard of this node doesn't get though others do.
func (m *Manager) Lacks(ref fsm.ShardRef) []string {
	m.ears.mu.Lock()
	defer m.ears.mu.Unlock()
	if h := m.ears.shards[ref]; h != nil {
		return slices.Clone(h.lacks)
	}
	return nil
}

// look returns the kinds that a shard lacks, whether that list is news, and whether a new session may help. intents
// are the session's: a kind that it didn't ask for isn't missing.
func (e *ears) look(now int64, ref fsm.ShardRef, session, intents uint64) (lacks []string, fresh, curable bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	h := e.shards[ref]
	if h == nil || h.session != session {
		h = &heard{since: now, session: session}
		e.shards[ref] = h
	}
	before := h.lacks
	h.lacks = nil
	for _, l := range e.watch.Lacks(now, shardOf(ref), h.since, session) {
		if discord.Intents(intents).Brings(l.Kind, true) {
			h.lacks = append(h.lacks, l.Kind)
			curable = curable || !l.Anew && session > 0 // 0 while the cluster has an older version
		}
	}
	return h.lacks, !slices.Equal(before, h.lacks) && len(h.lacks) > 0, curable
}

// away notes that a shard isn't connected, or not this node's.
func (e *ears) away(ref fsm.ShardRef) {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.shards, ref)
}

// keep forgets the shards that a bot doesn't have any more.
func (e *ears) keep(bot string, layout uint32) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.watch.Keep(bot, layout)
}

// listenEvery is how often a node checks whether a new minute has begun.
const listenEvery = time.Second

// listen looks once a minute for kinds of events that a shard of this node lacks.
func (m *Manager) listen() {
	tick := pause.NewTicker(listenEvery)
	defer tick.Stop()
	for last := int64(0); ; {
		select {
		case <-m.ctx.Done():
			return
		case <-tick.C:
		}
		if now := minuteOf(m.o.Clock()); now != last {
			last = now
			m.listenTo(now)
		}
	}
}

func (m *Manager) listenTo(now int64) {
	for ref, s := range m.Status() {
		if !s.Mine || s.Phase != protocol.Live || s.Full {
			m.ears.away(ref)
			continue
		}
		v := m.view(ref)
		lacks, fresh, curable := m.ears.look(now, ref, v.Session, v.Begun)
		if fresh {
			m.log.Warn("a shard gets no events of a kind that other shards still get", zap.String("code", "events_missing"),
				zap.String("bot", ref.Bot), zap.Uint32("shard", ref.Shard.Index), zap.Strings("kinds", lacks), zap.Bool("renews", m.o.RenewSilent && curable))
		}
		if m.o.RenewSilent && curable {
			m.renew(ref)
		}
	}
	m.o.Machine.View(func(_ uint64, s *fsm.State) {
		for _, name := range s.BotNames() {
			if b := s.Bot(name); b.Next == 0 {
				m.ears.keep(name, b.Layout)
			}
		}
	})
}

// renew announces a successor session for a shard, unless the bot is already replacing a session or has only its
// reserve of session starts left. The caller retries every minute.
func (m *Manager) renew(ref fsm.ShardRef) {
	var cmd []byte
	m.o.Machine.View(func(_ uint64, s *fsm.State) {
		b := s.Bot(ref.Bot)
		if b == nil || !s.Allows(fsm.KindSuccession) || b.Next != 0 || b.Budget.Remaining <= b.Config.IdentifyReserve ||
			slices.ContainsFunc(b.Shards(), func(sh fsm.Shard) bool { return sh.Succession }) {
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
