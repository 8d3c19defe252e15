package node

import (
	"context"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/internal/seldom"
	"github.com/botnode/botnode/replica"
)

// quorumPatience is how long the node goes without a leader's answer before it warns: longer than an
// election takes.
const quorumPatience = 5 * time.Second

// silence tracks since when no leader has answered this node, and when that was last logged.
type silence struct{ since, said time.Time }

// step records whether a leader answers now. It returns whether a warning is due, or the length of a
// logged silence that has just ended.
func (s *silence) step(now time.Time, answers bool) (silent bool, over time.Duration) {
	switch {
	case answers:
		if !s.said.IsZero() {
			over = now.Sub(s.since)
		}
		*s = silence{since: now}
	case s.since.IsZero():
		s.since = now
	case now.Sub(s.since) >= quorumPatience && now.Sub(s.said) >= seldom.Every:
		s.said, silent = now, true
	}
	return silent, over
}

// followQuorum warns once a minute while there is no majority.
func followQuorum(ctx context.Context, r *replica.Replica, log *zap.Logger) {
	var s silence
	pause.Every(ctx, time.Second, func(now time.Time) {
		switch silent, over := s.step(now, !r.Freshness().Stale || !r.Member()); {
		case silent:
			log.Warn("no leader answers this node: it serves no shard until a majority of the voters runs and reaches each other; `botnode status` shows who is missing",
				zap.String("code", "no_quorum"), zap.Time("since", s.since))
		case over > 0:
			log.Info("a leader answers again", zap.Duration("after", over))
		}
	})
}
