package report

import (
	"context"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node/status"
)

// logMismatches waits until this process is registered, then logs where a bot's configuration and this
// node's program differ in their intents, their caches or Discord's address.
func (c *Cluster) logMismatches(ctx context.Context) {
	for _, p := range c.Requirements {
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
		if problem, ok := status.APIMismatch(&p, config.API); ok {
			log.Warn("this node's Discord API address is ignored, "+
				"because the cluster stores a different one for the bot", problemFields(problem)...)
		}
		for _, problem := range status.CacheProblems(&p, &config) {
			log.Warn("the bot's code on this node needs a cache that is turned off", problemFields(problem)...)
		}
		have := discord.Intents(config.Intents)
		for _, problem := range status.IntentProblems(&p, have) {
			log.Warn("the bot's configuration lacks intents that its code on this node needs",
				problemFields(problem)...)
		}
		if spare := have &^ p.Asks; spare != 0 && len(p.Interests) > 0 {
			log.Info("the bot's configuration has more intents than its code on this node needs; this is harmless",
				zap.Stringer("intents", spare))
		}
	}
}

// problemFields returns a problem as log fields.
func problemFields(p api.Problem) []zap.Field {
	return []zap.Field{zap.String("code", p.Code), zap.String("problem", p.Message), zap.String("hint", p.Hint)}
}
