package cluster

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/node/status"
)

const (
	// placementCheck is how often a leader compares the placements with the members.
	placementCheck = time.Second
	// placementGrace is how long a placement may name an unknown node before the leader warns: a
	// cluster's nodes don't all join at once.
	placementGrace = 30 * time.Second
)

// misplaced is a bot whose placement names unknown nodes. names is comma-separated.
type misplaced struct{ bot, names string }

// followPlacement warns, while this node leads, of placements that name unknown nodes. A misspelt name
// has no effect, and would otherwise go unnoticed.
func (l *Leader) followPlacement(ctx context.Context) {
	since := make(map[misplaced]time.Time)
	pause.Every(ctx, placementCheck, func(now time.Time) {
		for _, m := range misplacedSince(since, l.misplaced(), now) {
			l.o.Log.Warn("the bot's shard placement setting lists nodes that are not in the cluster",
				zap.String("code", "placement_unknown_node"), zap.String("bot", m.bot), zap.String("nodes", m.names))
		}
	})
}

func (l *Leader) misplaced() (out []misplaced) {
	servers := l.o.Raft.Servers()
	member := func(id string) bool {
		return slices.ContainsFunc(servers, func(s consensus.Server) bool { return s.ID == id })
	}
	l.o.State.View(func(s *fsm.State) {
		for _, name := range s.BotNames() {
			if names := status.UnknownNodes(s.Bot(name).Config.Placement, member); len(names) > 0 {
				out = append(out, misplaced{name, strings.Join(names, ", ")})
			}
		}
	})
	return out
}

// misplacedSince returns the elements of have that have lasted for placementGrace, each only once. since holds when
// each element was first seen, or the zero time if it has been returned already.
func misplacedSince(since map[misplaced]time.Time, have []misplaced, now time.Time) (due []misplaced) {
	maps.DeleteFunc(since, func(m misplaced, _ time.Time) bool { return !slices.Contains(have, m) })
	for _, m := range have {
		switch first, seen := since[m]; {
		case !seen:
			since[m] = now
		case !first.IsZero() && now.Sub(first) >= placementGrace:
			since[m] = time.Time{}
			due = append(due, m)
		}
	}
	return due
}
