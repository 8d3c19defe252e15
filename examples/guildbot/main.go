// Command guildbot has support tickets, an economy, moderation and a message log. All of it survives the death of any
// node. README.md has the same bot in discord.py and in poise.
package main

import (
	"fmt"

	"github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
)

func main() { botnode.Main(newBot()) }

func newBot() *botnode.Bot {
	bot := botnode.New()
	bot.AllowedMentions = &discord.AllowedMentions{} // topics and reasons ping nobody
	tickets(bot)
	economy(bot)
	moderation(bot)
	botnode.On(bot, "joined", func(c *botnode.Context, e gateway.EventGuildCreate) error {
		if !c.Invited() || e.SystemChannelID == nil {
			return nil
		}
		return c.SendIn(*e.SystemChannelID, "Thanks for the invitation! Try /daily.")
	})
	botnode.On(bot, "left", func(c *botnode.Context, e gateway.EventGuildDelete) error {
		if e.Unavailable {
			return nil
		}
		return c.KV().DeletePrefix(key(c, ""))
	})
	return bot
}

// key returns a key of the event's guild.
func key(c *botnode.Context, name string) string {
	return fmt.Sprintf("guild/%d/%s", c.Origin().Guild, name)
}
