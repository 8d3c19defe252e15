package botnode_test

import (
	"fmt"

	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/internal/testkit/faket"
)

// Each message earns points. When the bot leaves a guild, the guild's data goes.
func ExampleRanking() {
	newBot := func() *botnode.Bot {
		bot := botnode.New()
		botnode.On(bot, "xp", func(c *botnode.Context, e gateway.EventMessageCreate) error {
			if e.Author.Bot || e.GuildID == nil {
				return nil
			}
			return c.KV().Ranking(fmt.Sprintf("guild/%s/xp", e.GuildID)).Add(e.Author.ID, 15)
		})
		botnode.Slash(bot, "top", "Leaders", func(i *botnode.Interaction, _ struct{}) error {
			top, err := i.KV().Ranking(fmt.Sprintf("guild/%s/xp", i.GuildID())).Top(10)
			if err != nil {
				return err
			}
			text := "Leaders:"
			for _, member := range top {
				text += fmt.Sprintf(" %d. with %d points", member.Rank, member.Score)
			}
			return i.Reply(text)
		})
		botnode.On(bot, "forget", func(c *botnode.Context, e gateway.EventGuildDelete) error {
			if e.Unavailable { // an outage: the bot is still in the guild
				return nil
			}
			return c.KV().DeletePrefix(fmt.Sprintf("guild/%s/", e.ID))
		})
		return bot
	}

	t := faket.New() // in a test: its *testing.T
	defer t.End()
	tb := botnodetest.Start(t, newBot)
	tb.Say("hello")
	tb.Say("again")
	tb.Settle()
	fmt.Println(tb.Command("top", nil).Answer())
	// Output: Leaders: 1. with 30 points
}
