package node

import (
	"context"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/diagnostics/logthrottle"
	"github.com/botnode/botnode/replica"
)

// quorumWarnAfter is how long the node goes without a leader's answer before it warns: longer than an
// election takes.
const quorumWarnAfter = 5 * time.Second

// leaderContact tracks this node's contact with a leader, for the log.
type leaderContact struct {
	since time.Time // since when no leader has answered
	said  time.Time // when that was last logged; zero if it wasn't
}

// step records whether a leader answers now. It returns whether a warning is due, or the length of a
// logged silence that has just ended.
func (s *leaderContact) step(now time.Time, answers bool) (silent bool, over time.Duration) {
	switch {
	case answers:
		if !s.said.IsZero() {
			over = now.Sub(s.since)
		}
		*s = leaderContact{since: now}
	case s.since.IsZero():
		s.since = now
	case now.Sub(s.since) >= quorumWarnAfter && now.Sub(s.said) >= logthrottle.Every:
		s.said = now
		silent = true
	}
	return silent, over
}

// followQuorum warns once a minute while there is no majority.
func followQuorum(ctx context.Context, r *replica.Replica, log *zap.Logger) {
	var s leaderContact
	pause.Every(ctx, time.Second, func(now time.Time) {
		answers := !r.Freshness().Stale || !r.Member() // a node without a cluster expects no leader
		switch silent, over := s.step(now, answers); {
		case silent:
			log.Warn("no contact with a leader: this node serves no shards until a quorum of voters "+
				"is up and connected; `botnode status` shows which nodes are down",
				zap.String("code", "no_quorum"), zap.Time("since", s.since))
		case over > 0:
			log.Info("contact with a leader is restored", zap.Duration("after", over))
		}
	})
}
