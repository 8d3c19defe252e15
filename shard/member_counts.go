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
	// countCheckInterval is how often a node looks whether a count is due, and so the wait after a failed one.
	countCheckInterval = 5 * time.Minute
	// countPagePause leaves the rate limits to the bot, and countTimeout bounds the request for a page.
	countPagePause = time.Second
	countTimeout   = time.Minute
)

// keepMemberCounts renews a bot's numbers of members whenever they are due and this node leads.
func (m *Manager) keepMemberCounts(bot *BotOptions) {
	countedAt := m.o.Wall()
	for pause.For(m.ctx, countCheckInterval) == nil {
		now := m.o.Wall()
		if !m.countIsDue(bot.Name, countedAt, now) {
			continue
		}
		if err := m.countMembers(bot); err != nil {
			m.log.Info("failed to fetch the guilds' member counts; retrying later",
				zap.String("bot", bot.Name), zap.Error(err))
			continue
		}
		countedAt = now
	}
}

// countIsDue reports whether this node has to count now.
func (m *Manager) countIsDue(bot string, countedAt, now time.Time) (isDue bool) {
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
		isDue = isNewPeriod && slices.ContainsFunc(b.Shards(), func(sh fsm.Shard) bool { return sh.MissesJoins() })
	})
	return isDue
}

// countMembers reads the numbers of members of all guilds, and commits them page by page.
func (m *Manager) countMembers(bot *BotOptions) error {
	var after discord.Snowflake
	for {
		var generation uint64
		m.o.Machine.View(func(_ uint64, s *fsm.State) { generation = s.Generation })
		ctx, cancel := context.WithTimeout(m.ctx, countTimeout)
		page, next, err := bot.MemberCounts(ctx, after)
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
