package disgobot

import (
	"strings"
	"testing"
	"time"

	"github.com/disgoorg/disgo/bot"
	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/events"
	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/disgo/rest"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// noLimiter leaves out disgo's own rate limiter. Its goroutine never ends, and a node doesn't use it.
var noLimiter = bot.WithRestClientConfigOpts(rest.WithRateLimiter(rest.NewNoopRateLimiter()))

// listening answers pings and commands in disgo's listeners. They drop errors: the test sees what is missing.
func listening(t *testing.T) *botnode.Bot {
	b := botnode.New()
	intents := gateway.WithIntents(gateway.IntentGuilds, gateway.IntentGuildMessages, gateway.IntentMessageContent)
	_, err := New(b, "", bot.WithGatewayConfigOpts(intents), noLimiter,
		bot.WithEventListenerFunc(func(e *events.MessageCreate) {
			if text, ok := strings.CutPrefix(e.Message.Content, "!ping"); ok {
				_, _ = e.Client().Rest.CreateMessage(e.ChannelID, dgo.MessageCreate{Content: "pong" + text})
			}
		}),
		bot.WithEventListenerFunc(func(e *events.ApplicationCommandInteractionCreate) {
			_ = e.CreateMessage(dgo.MessageCreate{Content: e.SlashCommandInteractionData().String("message")})
		}),
	)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// A bot with disgo's listeners on three nodes, whose leader is killed under a
// load: nothing is lost, nothing is answered twice, no session begins anew.
func TestListenersSurviveTheLeader(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const shards = 2
		tb := simbot.Start(t, func() *botnode.Bot { return listening(t) }, botnodetest.Nodes(3),
			botnodetest.Shards(shards), botnodetest.Latency(100*time.Millisecond),
			botnodetest.Discord(func(o *sim.Options) { o.Guilds = 8 }))
		load := tb.Discord().StartLoad(sim.Load{Kind: "ping", Rate: 100})
		time.Sleep(1500 * time.Millisecond)
		tb.KillLeader()
		time.Sleep(2 * time.Second)
		if err := load.Stop(); err != nil {
			t.Fatal(err)
		}
		tb.Settle()
		sum := tb.Discord().Ledger().Summary()
		if sum.Sent < 300 || len(sum.Unanswered) > 0 || len(sum.Duplicated) > 0 || sum.Identifies != shards {
			t.Errorf("%+v", sum)
		}
		tb.Command("say", map[string]any{"message": "hi"}).Expect("hi")
	})
}
