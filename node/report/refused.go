package report

import (
	"context"
	"maps"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/node/status"
)

// refusalLook is how often the node checks whether Discord refuses one of its bots.
const refusalLook = time.Second

// TellRefusals logs why Discord refuses a bot on this node, in the words of the status, until ctx ends.
func (c *Cluster) TellRefusals(ctx context.Context) {
	told := make(map[string]string)
	pause.Every(ctx, refusalLook, func(time.Time) {
		now := c.refused()
		for bot, why := range now {
			if told[bot] != why {
				c.tellRefusal(bot)
			}
		}
		told = now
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
	maps.Copy(out, c.Bots.Use().Refused)
	return out
}

func (c *Cluster) tellRefusal(bot string) {
	reports := map[string]status.Report{c.Self.ID: c.Report()}
	st := c.statusFrom(reports)
	if p, ok := status.Refusal(c.facts(&st, reports), bot); ok {
		what := "discord refuses the bot, which stays stopped until that is mended"
		if p.Code == "intents_withheld" {
			what = "discord has taken privileged intents away; the bot goes on without them"
		}
		c.Log.Error(what,
			zap.String("bot", bot), zap.String("code", p.Code), zap.String("problem", p.Message), zap.String("hint", p.Hint))
	}
}
