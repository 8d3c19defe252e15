package node

import (
	"context"
	"slices"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node/intents"
	"github.com/botnode/botnode/replica"
)

// FollowIntents adds the intents that a worker asks for to the bot's configured intents, and returns when all of the
// bot's sessions have them. The present sessions serve until then. If Discord refuses a privileged intent, the error
// wraps proxy.ErrIntentRefused.
func (n *Node) FollowIntents(ctx context.Context, bot string, want discord.Intents) error {
	follower := n.intents[bot]
	if follower == nil {
		return replica.ErrUnknownBot
	}
	return follower.Follow(ctx, want)
}

// openIntents creates the followers of the bots' intents.
func (n *Node) openIntents() {
	n.intents = make(map[string]*intents.Follower)
	for _, b := range n.o.Bots {
		n.intents[b.Name] = &intents.Follower{
			Bot: b.Name, State: n.Replica, Denied: n.bots.Bot(b.Name).Denied, Reports: n.report.Reports,
			Log: n.log.With(zap.String("bot", b.Name)),
		}
	}
}

// awaitsIntents reports whether a bot's first session waits for the worker that this process runs.
func (n *Node) awaitsIntents(b *fsm.Bot) bool {
	hasWorker := slices.ContainsFunc(n.o.Bots, func(own *Bot) bool { return own.Name == b.Name && own.HasWorker })
	return hasWorker && intents.Awaited(b, n.started)
}
