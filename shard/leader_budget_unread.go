package shard

import (
	"errors"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/shard/protocol"
)

// unreadBudget is a leader's last failure to read a bot's session start limit.
type unreadBudget struct {
	by       *protocol.Leader
	why      string
	loggedAt time.Time
}

// warnInterval is how often the same warning is given.
const warnInterval = time.Minute

// noteBudgetUnread has a leader go on with the stored budget, and warns at most once a minute of the same cause.
func (l *leaderLoop) noteBudgetUnread(led *protocol.Leader, bot string, err error) {
	if errors.Is(err, ErrTokenRefused) || errors.Is(err, rest.ErrNoToken) {
		// An IDENTIFY would fail too. Package node warns of these.
		l.m.log.Debug("failed to fetch the session start limit", zap.String("bot", bot), zap.Error(err))
		return
	}
	now := time.Now()
	why := whyUnread(err, now)
	l.mu.Lock()
	last := l.unread[bot]
	isRepeat := last.why == why && now.Sub(last.loggedAt) < warnInterval
	if !isRepeat {
		last.loggedAt = now
	}
	if l.leader == led {
		l.unread[bot] = unreadBudget{by: led, why: why, loggedAt: last.loggedAt}
		led.BudgetUnread(bot)
		l.notify()
	}
	l.mu.Unlock()
	if !isRepeat {
		l.m.log.Warn("failed to fetch the session start limit; retrying",
			zap.String("bot", bot), zap.String("code", "discord_unreachable"), zap.String("error", why))
	}
}

// whyUnread words the error of Get Gateway Bot. The text of a rate limit stays the same while it lasts.
func whyUnread(err error, now time.Time) string {
	const route = "Discord's route GET /gateway/bot"
	limit, isLimited := errors.AsType[*rest.RateLimitError](err)
	if !isLimited {
		return route + " fails (" + err.Error() + ")"
	}
	end := now.Add(limit.RetryAfter + time.Minute).UTC()
	return route + " is rate limited until " + end.Format("2006-01-02 15:04") + " UTC"
}

// UnreadBudgets says by bot why this node, as the leader, can't read the session start limit.
func (m *Manager) UnreadBudgets() map[string]string {
	l := m.lead
	l.mu.Lock()
	defer l.mu.Unlock()
	causes := make(map[string]string)
	for bot, unread := range l.unread {
		if unread.by == l.leader {
			causes[bot] = unread.why
		}
	}
	return causes
}
