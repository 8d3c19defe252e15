package shard

import (
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/gateway"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

const (
	// fullBytes is how much a shard may have read and not committed while the backlog is
	// full. A node may have many shards, and all of them are full at a time.
	fullBytes = 256 << 10
	// backlogLook is how often a node looks whether a backlog grows.
	backlogLook = time.Second
)

// BacklogBound returns how much may wait for one bot's handlers on this node, 0 for no bound.
func (m *Manager) BacklogBound(s *fsm.State) int64 {
	return protocol.BacklogBound(m.o.MaxBacklog, s)
}

// reading reports whether the runner takes what its connection brings.
func (r *runner) reading() bool {
	if r.owner.Full() {
		return r.owner.BufferedBytes() <= fullBytes
	}
	return r.owner.BufferedBytes() <= bufferBytes
}

// look has the applied backlog compared with its bound again: what makes it smaller
// doesn't touch the shard. And it finds the end of a connection that isn't read, which
// its reader would report only behind all that came before.
func (r *runner) look() {
	now := r.m.now()
	if !r.owner.Full() || now < r.looked+backlogLook {
		return
	}
	r.looked = now
	r.moved.Store(true)
	if c := r.conn.Load(); c == nil || r.reading() || c.State() != gateway.Closed {
		return
	}
	r.unlink(false)
	r.step(protocol.Closed{Conn: r.owner.Conn(), Verdict: discord.VerdictResume})
}

// backlogLevel is how full a bot's backlog was when its operator was last told.
type backlogLevel uint8

const (
	backlogFits  backlogLevel = iota
	backlogGrows              // half of the bound
	backlogFull               // all of it
)

// levelOf returns the level of a backlog that was at another before; paused says that a shard
// isn't read. With a small backlog that is for guilds that are being cached, and ends by itself. The
// level falls only where there is some distance: handlers that catch up let events in again and
// again, and the log needn't say so each time.
func levelOf(was backlogLevel, bytes, bound int64, paused bool) backlogLevel {
	switch part := float64(bytes) / float64(max(bound, 1)); {
	case bound <= 0:
		return backlogFits
	case part >= 1, (paused || was == backlogFull) && part > 0.5:
		return backlogFull
	case part >= 0.5, was >= backlogGrows && part > 0.4:
		return backlogGrows
	}
	return backlogFits
}

// fullFor is how long a backlog has been full before OnFull is told.
const fullFor = 30 * time.Second

// backlogSeen is what a node knows of a bot's backlog from its last look.
type backlogSeen struct {
	level backlogLevel
	since protocol.Time // that it has the level
	told  bool          // OnFull
}

// watchBacklog logs how the backlogs of the bots grow of which this node has a shard.
func (m *Manager) watchBacklog() {
	tick := time.NewTicker(backlogLook)
	defer tick.Stop()
	seen := make(map[string]*backlogSeen)
	for name := range m.bots {
		seen[name] = new(backlogSeen)
	}
	for {
		select {
		case <-tick.C:
		case <-m.paused:
		case <-m.ctx.Done():
			return
		}
		for name, b := range seen {
			was := b.level
			if bound, load, mine := m.lookAtBacklog(name, b); b.level != was && mine {
				m.tellBacklog(name, was, b.level, bound, load)
			}
			if b.level == backlogFull && !b.told && m.now() >= b.since+fullFor && m.o.OnFull != nil {
				b.told = true
				m.o.OnFull()
			}
		}
	}
}

// pauses reports whether a shard of a bot isn't read by this node, since the backlog is full.
// Until there is a good deal of room that stays so, while the backlog itself may be full for
// a moment only.
func (m *Manager) pauses(bot string) bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	for ref, r := range m.runners {
		if ref.Bot == bot && r.status.Load().Full {
			return true
		}
	}
	return false
}

// lookAtBacklog brings what is known of a bot's backlog up to date. If its level has
// changed it returns the bound, what there is, and whether this node has a shard of the bot.
func (m *Manager) lookAtBacklog(bot string, seen *backlogSeen) (bound int64, load fsm.Backlog, mine bool) {
	paused := m.pauses(bot)
	m.o.Machine.View(func(_ uint64, s *fsm.State) {
		b := s.Bot(bot)
		if b == nil {
			return
		}
		bound = m.BacklogBound(s)
		level := levelOf(seen.level, b.BacklogBytes(), bound, paused)
		if level == seen.level {
			return
		}
		*seen = backlogSeen{level: level, since: m.now()}
		load = b.Backlog()
		for _, sh := range b.Shards() {
			mine = mine || sh.Owner == m.o.Self
		}
	})
	return bound, load, mine
}

func (m *Manager) tellBacklog(bot string, was, now backlogLevel, bound int64, load fsm.Backlog) {
	log := m.log.With(zap.String("bot", bot), zap.String("handler", load.Handler), zap.Int("pending", load.Pending), zap.Int("dead_letters", load.Dead),
		zap.Int64("bytes", load.Bytes), zap.Int64("bound", bound))
	switch {
	case now == backlogFull:
		log.Error("the backlog is full: nothing is read from discord until its handlers have caught up or its dead letters are dropped", zap.String("code", "backlog_full"))
	case was == backlogFull:
		log.Info("the backlog has shrunk to half of its bound")
	case now == backlogGrows:
		log.Warn("the backlog grows: when it is full nothing more is read from discord", zap.String("code", "backlog_grows"))
	default:
		log.Info("the backlog is small again")
	}
}
