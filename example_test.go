package botnode_test

import (
	"fmt"
	"os"
	"strings"
	"sync/atomic"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/internal/testkit/faket"
)

// A bot that counts greetings in its replicated store. The count is exact
// whatever dies meanwhile: it commits together with the handler's
// acknowledgement, or not at all.
func Example() {
	bot := botnode.New()
	botnode.On(bot, "greet", func(c *botnode.Context, e gateway.EventMessageCreate) error {
		if e.Author.Bot || e.Content != "hello" {
			return nil
		}
		n, err := c.KV().Increment("greetings", 1)
		if err != nil {
			return err
		}
		return c.Reply(fmt.Sprintf("hello, %s: greeting number %d", e.Author.Username, n))
	})
	if len(os.Args) > 1 && os.Args[1] == "start" {
		bot.Main() // a program calls only this
	}
}

// A list in JSON under one key, to which handlers of many guilds add at a time:
// on a conflict only the function runs again.
func ExampleUpdate() {
	newBot := func() *botnode.Bot {
		bot := botnode.New()
		botnode.On(bot, "join", func(c *botnode.Context, e gateway.EventMessageCreate) error {
			name, ok := strings.CutPrefix(e.Content, "!join ")
			if !ok {
				return nil
			}
			_, err := botnode.Update(c.KV(), "queue", func(queue *[]string) error {
				*queue = append(*queue, name)
				return nil
			})
			return err
		})
		return bot
	}

	t := faket.New() // in a test: its *testing.T
	defer t.End()
	tb := botnodetest.Start(t, newBot)
	tb.Say("!join ada")
	tb.Say("!join grace")
	fmt.Println(tb.KV("queue"))
	// Output: ["ada","grace"]
}

// Every node keeps a setting at hand, and hears of it when an operator changes it
// (`botnode kv put`).
func ExampleStore_Changes() {
	var greeting atomic.Value // of the only node here
	newBot := func() *botnode.Bot {
		bot := botnode.New()
		bot.OnStart(func(t *botnode.Task, _ botnode.Start) error {
			for change, err := range t.Store().Changes(t, "config/") {
				if err == nil && change.Key == "config/greeting" {
					greeting.Store(string(change.Value))
				}
			}
			return nil // the shard has gone
		})
		return bot
	}

	t := faket.New() // in a test: its *testing.T
	defer t.End()
	tb := botnodetest.Start(t, newBot)
	for _, text := range []string{"hello", "good morning"} {
		tb.PutKV("config/greeting", text)
		tb.Wait("the node has heard of it", func() bool { return greeting.Load() == text })
		fmt.Println(greeting.Load())
	}
	// Output:
	// hello
	// good morning
}

// A command that sets the bot's presence, on all shards and from any node. It
// outlives the sessions.
func ExampleBot_SetPresence() {
	newBot := func() *botnode.Bot {
		bot := botnode.New()
		botnode.On(bot, "play", func(c *botnode.Context, e gateway.EventMessageCreate) error {
			game, ok := strings.CutPrefix(e.Content, "!play ")
			if !ok {
				return nil
			}
			err := bot.SetPresence(c, gateway.MessageDataPresenceUpdate{
				Status: dgo.OnlineStatusOnline, Activities: []dgo.Activity{{Name: game, Type: dgo.ActivityTypeGame}},
			})
			if err != nil {
				return err
			}
			return c.Reply("I play " + game + " now.")
		})
		return bot
	}

	t := faket.New() // in a test: its *testing.T
	defer t.End()
	tb := botnodetest.Start(t, newBot, botnodetest.Shards(2))
	fmt.Println(tb.Say("!play chess").Answer())
	// Output: I play chess now.
}

// A command that finds members who aren't cached: Discord is asked through the
// gateway, on the guild's shard, whichever node has that.
func ExampleBot_RequestMembers() {
	newBot := func() *botnode.Bot {
		bot := botnode.New()
		botnode.On(bot, "who", func(c *botnode.Context, e gateway.EventMessageCreate) error {
			prefix, ok := strings.CutPrefix(e.Content, "!who ")
			if !ok {
				return nil
			}
			found, err := bot.RequestMembers(c, *e.GuildID, botnode.MemberQuery{Query: prefix, Limit: 2})
			if err != nil {
				return err
			}
			var names []string
			for _, m := range found {
				names = append(names, m.EffectiveName())
			}
			return c.Reply(fmt.Sprintf("%d members, such as %s", len(found), strings.Join(names, " and ")))
		})
		return bot
	}

	t := faket.New() // in a test: its *testing.T
	defer t.End()
	tb := botnodetest.Start(t, newBot)
	fmt.Println(tb.Say("!who user").Answer())
	// Output: 2 members, such as User 1 and User 2
}
