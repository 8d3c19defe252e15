package report

import (
	"context"
	"maps"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/node/status"
)

// refusalInterval is how often the node checks whether Discord refuses one of its bots.
const refusalInterval = time.Second

// logRefusals logs why Discord refuses a bot on this node, in the words of the status, until ctx ends.
func (c *Cluster) logRefusals(ctx context.Context) {
	logged := make(map[string]string)
	pause.Every(ctx, refusalInterval, func(time.Time) {
		now := c.refused()
		for bot, why := range now {
			if logged[bot] != why {
				c.logRefusal(bot)
			}
		}
		logged = now
	})
}

// refused returns, by bot, why Discord permanently refuses it, or some of its intents, on this node.
func (c *Cluster) refused() map[string]string {
	out := make(map[string]string)
	withheld := make(map[string]discord.Intents)
	for ref, s := range c.Manager.Status() {
		if s.Mine && s.Withheld != 0 {
			withheld[ref.Bot] |= s.Withheld
		}
		if s.Mine && s.Fatal != "" {
			out[ref.Bot] = s.Fatal
		}
	}
	for bot, intents := range withheld {
		out[bot] += intents.String()
	}
	maps.Copy(out, c.Bots.Usage().Refused)
	return out
}

func (c *Cluster) logRefusal(bot string) {
	reports := map[string]status.Report{c.Self.ID: c.Report()}
	st := c.statusFrom(reports)
	if p, ok := status.Refusal(c.facts(&st, reports), bot); ok {
		what := "discord refuses the bot's login; the bot stays stopped until the cause is fixed"
		if p.Code == "intents_withheld" {
			what = "discord revoked privileged intents; the bot continues without them"
		}
		c.Log.Error(what, slices.Insert(problemFields(p), 0, zap.String("bot", bot))...)
	}
}
