package author

import (
	"fmt"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

func TestLongSlowModeIsARefusal(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, func() *botnode.Bot {
			b := botnode.New()
			botnode.On(b, "echo", func(c *botnode.Context, e gateway.EventMessageCreate) error {
				if e.Author.Bot {
					return nil
				}
				if e.Content == "announce" {
					return c.Announce("hello")
				}
				return c.Reply("hello")
			})
			b.OnRefused(func(c *botnode.Context, r botnode.Refusal) error { return c.KV().Add(fmt.Sprint(r.Code), 1) })
			return b
		})
		guild := tb.GuildIDs()[0]
		channel, user := tb.ChannelIDs(guild)[0], tb.Users(guild)[0]
		tb.Deny(channel, dgo.Permissions(sim.BypassSlowMode))
		must(t, tb.Discord().SetSlowMode(sim.ID(channel), 6*time.Hour))
		for _, text := range []string{"reply", "reply", "announce"} {
			user.In(channel).Say(text)
		}
		if letters, told := tb.DeadLetters(), tb.KV("20016"); len(letters) != 2 || told != "2" {
			t.Errorf("letters %q, told %q times", letters, told)
		}
	})
}
