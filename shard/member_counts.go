package shard

import (
	"context"
	"errors"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
)

// Without the members intent, Discord tells a session a guild's number of members only once. A bot by itself gets a new
// number with each start, but the cluster's session may last for months. So the leader asks Discord's API.

const (
	// countEvery is the time between two counts. They happen at fixed times of the clock, so that a new leader needs
	// no record of the last one. Even if a restart skips one, no number gets older than a day.
	countEvery = 12 * time.Hour
	// countPause is the least time between two counts, as after a failed one, or while a worker keeps crashing.
	countPause = 5 * time.Minute
	// countCheckPause is the least time between two looks at the state, which may change thousands of times a second.
	countCheckPause = 100 * time.Millisecond
	// countPagePause leaves the rate limits to the bot, and countTimeout bounds the request for a page.
	countPagePause = time.Second
	countTimeout   = time.Minute
)

// AllGuilds is the part of BotOptions.MemberCounts for a bot whose guilds Discord lists together.
const AllGuilds = -1

// keepMemberCounts renews a bot's numbers of members whenever they are due and this node leads: at fixed times, and
// when a worker's process starts, which takes longer than a request for 200 guilds.
func (m *Manager) keepMemberCounts(bot *BotOptions) {
	countedAt := m.o.Wall()
	var triedAt time.Time
	var known []uint64
	hasFailed := false
	for m.ctx.Err() == nil {
		changed := m.o.Machine.Changed()
		now := m.o.Wall()
		started := m.startedCopies(bot.Name)
		isStart := slices.ContainsFunc(started, func(id uint64) bool { return !slices.Contains(known, id) })
		known = started
		if now.Sub(triedAt) >= countPause && m.countIsDue(bot.Name, isStart || hasFailed, countedAt, now) {
			triedAt = now
			err := m.countMembers(bot)
			if hasFailed = err != nil; hasFailed {
				m.log.Info("failed to fetch the guilds' member counts; retrying later",
					zap.String("bot", bot.Name), zap.Error(err))
			} else {
				countedAt = now
			}
		}
		_ = pause.For(m.ctx, countCheckPause) // the loop's condition notices the end
		select {
		case <-changed:
		case <-time.After(countPause):
		case <-m.ctx.Done():
		}
	}
}

// startedCopies returns the ids of the copies of a bot's worker that have a process.
func (m *Manager) startedCopies(bot string) (ids []uint64) {
	m.o.Machine.View(func(_ uint64, s *fsm.State) {
		b := s.Bot(bot)
		if b == nil || b.PeekConsumer(fsm.WorkerConsumer) == nil {
			return
		}
		for _, cp := range b.PeekConsumer(fsm.WorkerConsumer).Copies {
			if cp.State != fsm.CopyOffered {
				ids = append(ids, cp.ID)
			}
		}
	})
	return ids
}

// countIsDue reports whether this node has to count now. isStart means that a worker's process has just started.
func (m *Manager) countIsDue(bot string, isStart bool, countedAt, now time.Time) (isDue bool) {
	if leader, _ := m.o.Cluster.Leader(); leader != m.o.Self.ID {
		return false
	}
	m.o.Machine.View(func(_ uint64, s *fsm.State) {
		b := s.Bot(bot)
		if b == nil {
			return
		}
		// Each bot has its own times, so that not all clusters ask Discord at once.
		offset := time.Duration(b.Cache().SelfID().Time().UnixNano()) % countEvery
		isNewPeriod := !now.Add(offset).Truncate(countEvery).Equal(countedAt.Add(offset).Truncate(countEvery))
		if isStart || isNewPeriod {
			isDue = slices.ContainsFunc(b.Shards(), func(sh fsm.Shard) bool { return sh.MissesJoins() })
		}
	})
	return isDue
}

// countMembers renews the numbers of members of all guilds. Discord lists those of a bot that may identify several
// shards at once only in as many parts (resources/user.mdx, "Get Current User Guilds").
func (m *Manager) countMembers(bot *BotOptions) error {
	parts := 1
	m.o.Machine.View(func(_ uint64, s *fsm.State) {
		if b := s.Bot(bot.Name); b != nil {
			parts = b.Budget.MaxConcurrency
		}
	})
	if parts <= 1 {
		return m.countMembersOf(bot, AllGuilds)
	}
	for part := range parts {
		if err := m.countMembersOf(bot, part); err != nil {
			return err
		}
	}
	return nil
}

// countMembersOf reads the numbers of members of one part of the guilds, and commits them page by page.
func (m *Manager) countMembersOf(bot *BotOptions, part int) error {
	var after discord.Snowflake
	for {
		var generation uint64
		m.o.Machine.View(func(_ uint64, s *fsm.State) { generation = s.Generation })
		ctx, cancel := context.WithTimeout(m.ctx, countTimeout)
		page, next, err := bot.MemberCounts(ctx, part, after)
		cancel()
		if err != nil {
			return err
		}
		cmd := &fsm.CountMembers{Bot: bot.Name, At: m.o.Wall().UnixMilli(), Guilds: page}
		res, err := m.submitAndWait(fsm.Encode(generation, cmd))
		switch {
		case err != nil:
			return err
		case res.Code != fsm.OK:
			return errors.New(res.Msg)
		case next <= after:
			return nil
		}
		after = next
		if err := pause.For(m.ctx, countPagePause); err != nil {
			return err
		}
	}
}
