package report

import (
	"context"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node/status"
)

// TellUnfit waits until this process is registered, then logs where a bot's configuration and this
// node's program differ in their intents, their caches or Discord's address.
func (c *Cluster) TellUnfit(ctx context.Context) {
	for _, p := range c.Programs {
		var config fsm.Config
		removed := false
		err := c.State.Await(ctx, func(s *fsm.State) bool {
			b := s.Bot(p.Bot)
			removed = s.IsUp(c.Self) && s.Removed(p.Bot)
			if b == nil || !s.IsUp(c.Self) {
				return removed
			}
			config = b.Config
			return true
		})
		if err != nil {
			return // the node is stopping
		}
		log := c.Log.With(zap.String("bot", p.Bot))
		if removed {
			log.Warn("the bot was removed from the cluster, and doesn't run",
				zap.String("code", "bot_removed"), zap.String("hint", status.RemovedHint(p.Bot)))
			continue
		}
		if problem, ok := status.Elsewhere(&p, config.API); ok {
			log.Warn("the bot speaks to another Discord than this node was started for", zap.String("code", problem.Code), zap.String("problem", problem.Message), zap.String("hint", problem.Hint))
		}
		for _, problem := range status.UnfitCaches(&p, &config) {
			log.Warn("a cache that this node's program needs is off", zap.String("code", problem.Code),
				zap.String("problem", problem.Message), zap.String("hint", problem.Hint))
		}
		have := discord.Intents(config.Intents)
		for _, problem := range status.Unfit(&p, have) {
			log.Warn("the bot's intents don't fit this node's program", zap.String("code", problem.Code), zap.String("problem", problem.Message), zap.String("hint", problem.Hint))
		}
		if spare := have &^ p.Asks; spare != 0 && len(p.Interests) > 0 {
			log.Info("the bot has intents that this node's program doesn't ask for; that does no harm", zap.Stringer("intents", spare))
		}
	}
}
