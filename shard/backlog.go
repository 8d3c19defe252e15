package shard

import (
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/gateway"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/shard/protocol"
)

// A bot's backlog is its events that handlers haven't finished, and its dead letters. Every node has them in memory.
// While the backlog is full, owners stop reading from Discord.

const (
	// fullBytes is how much a shard may have read and not committed while the backlog is full. It is small because a
	// node may have many shards, and all of them fill up together.
	fullBytes = 256 << 10
	// backlogCheckInterval is how often a node checks the backlogs.
	backlogCheckInterval = time.Second
)

// BacklogBound returns one bot's share of this node's backlog bound, or 0 for no bound.
func (m *Manager) BacklogBound(s *fsm.State) int64 {
	return protocol.BacklogBound(m.o.MaxBacklog, s)
}

// canRead reports whether the owner loop has room for more events from its connection.
func (ol *ownerLoop) canRead() bool {
	if ol.owner.Full() {
		return ol.owner.BufferedBytes() <= fullBytes
	}
	return ol.owner.BufferedBytes() <= bufferBytes
}

// checkBacklog has the owner loop read the state again while the backlog is full, since the commands that shrink a
// backlog don't wake the loop. It also detects the end of a connection that isn't being read, which the reader would
// report only after all buffered events.
func (ol *ownerLoop) checkBacklog() {
	now := ol.m.now()
	if !ol.owner.Full() || now < ol.backlogCheckedAt+backlogCheckInterval {
		return
	}
	ol.backlogCheckedAt = now
	ol.stateChanged.Store(true)
	if c := ol.conn.Load(); c == nil || ol.canRead() || c.State() != gateway.Closed {
		return
	}
	ol.disconnect(false)
	ol.step(protocol.Closed{Conn: ol.owner.Conn(), Verdict: discord.VerdictResume})
}

// backlogLevel is how full a bot's backlog is, as reported in the log.
type backlogLevel uint8

const (
	backlogFits  backlogLevel = iota
	backlogGrows              // it has reached half of the bound
	backlogFull               // it has reached the bound
)

// levelOf returns a backlog's new level, given the previous one. paused means that a shard isn't being read. A pause
// counts as a full backlog only if the backlog is above half of the bound. With a smaller backlog, the pause is caused
// by guilds that are being cached, and ends by itself.
//
// A level is left only well below the size at which it was reached. Otherwise the level would change, and be logged,
// each time that handlers which are catching up make room for a few more events.
func levelOf(was backlogLevel, bytes, bound int64, paused bool) backlogLevel {
	if bound <= 0 {
		return backlogFits
	}
	part := float64(bytes) / float64(bound)
	countedAsFull := paused || was == backlogFull
	switch {
	case part >= 1, countedAsFull && part > 0.5:
		return backlogFull
	case part >= 0.5, was >= backlogGrows && part > 0.4:
		return backlogGrows
	}
	return backlogFits
}

// fullFor is how long a backlog must be full before OnFull is called.
const fullFor = 30 * time.Second

// backlogSeen is the state of a bot's backlog at the last check.
type backlogSeen struct {
	level    backlogLevel
	since    protocol.Time // when it reached the level
	notified bool          // OnFull was called
}

// watchBacklog logs changes of the backlog level for bots of which this node owns a shard, and calls OnFull.
func (m *Manager) watchBacklog() {
	tick := pause.NewTicker(backlogCheckInterval)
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
			if bound, load, mine := m.checkBacklog(name, b); b.level != was && mine {
				m.logBacklog(name, was, b.level, bound, load)
			}
			if b.level == backlogFull && !b.notified && m.now() >= b.since+fullFor && m.o.OnFull != nil {
				b.notified = true
				m.o.OnFull()
			}
		}
	}
}

// readingPaused reports whether this node has stopped reading one of a bot's shards because the backlog is full. The
// pause lasts until there is plenty of room, while the backlog itself may be full only for a moment.
func (m *Manager) readingPaused(bot string) bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	for ref, ol := range m.owners {
		if ref.Bot == bot && ol.status.Load().Full {
			return true
		}
	}
	return false
}

// checkBacklog updates seen. If the level has changed, it returns the bound, the backlog's contents, and whether
// this node owns a shard of the bot.
func (m *Manager) checkBacklog(bot string, seen *backlogSeen) (bound int64, load fsm.Backlog, mine bool) {
	paused := m.readingPaused(bot)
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
		for sh := range b.EachShard() {
			mine = mine || sh.Owner == m.o.Self
		}
	})
	return bound, load, mine
}

func (m *Manager) logBacklog(bot string, was, now backlogLevel, bound int64, load fsm.Backlog) {
	log := m.log.With(zap.String("bot", bot), zap.String("handler", load.Handler),
		zap.Int("pending", load.Pending), zap.Int("dead_letters", load.Dead),
		zap.Int64("bytes", load.Bytes), zap.Int64("bound", bound))
	switch {
	case now == backlogFull:
		log.Error("the event backlog is full: reading from discord is paused "+
			"until handlers catch up or failed events (dead letters) are dropped", zap.String("code", "backlog_full"))
	case was == backlogFull:
		log.Info("the event backlog has shrunk to half of its limit")
	case now == backlogGrows:
		log.Warn("the event backlog is growing: reading from discord will pause when it is full",
			zap.String("code", "backlog_grows"))
	default:
		log.Info("the event backlog is back to normal")
	}
}
