package botnode_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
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

// A raw handler gets Discord's JSON as it came.
func ExampleOnRaw() {
	bot := botnode.New()
	botnode.OnRaw(bot, "audit", "GUILD_AUDIT_LOG_ENTRY_CREATE", func(c *botnode.Context) error {
		if len(c.Raw()) == 0 {
			return errors.New("an event without a payload")
		}
		return c.KV().Put(fmt.Sprintf("audit/%d", c.Position()), c.Raw())
	})
}

// A handler that looks at what was before: it notes who was called what.
func ExampleOnUpdate() {
	newBot := func() *botnode.Bot {
		bot := botnode.New()
		bot.Intents = botnode.DefaultIntents() | discord.IntentGuildMembers
		botnode.OnUpdate(bot, "renamed", func(c *botnode.Context, old *dgo.Member, e gateway.EventGuildMemberUpdate) error {
			if old == nil || old.EffectiveName() == e.EffectiveName() {
				return nil // it was not cached, or something else has changed
			}
			return c.KV().Put("renamed", fmt.Appendf(nil, "%s is %s now", old.EffectiveName(), e.EffectiveName()))
		})
		return bot
	}

	t := faket.New() // in a test: its *testing.T
	defer t.End()
	tb := botnodetest.Start(t, newBot)
	guild := tb.GuildIDs()[0]
	for _, nick := range []string{"ada", "grace"} { // of the first name nobody knows what was before
		tb.Emit(discord.EventGuildMemberUpdate, map[string]any{
			"guild_id": guild, "nick": nick, "roles": []string{}, "joined_at": "2026-01-02T03:04:05Z",
			"user": map[string]any{"id": tb.Users(guild)[0].ID, "username": "user1"},
		})
	}
	fmt.Println(tb.KV("renamed"))
	// Output: ada is grace now
}

// A handler for one command in the text of messages is asked before anything is
// decoded: of most messages it never hears.
func ExampleFilter() {
	newBot := func() *botnode.Bot {
		bot := botnode.New()
		botnode.On(bot, "roll", func(c *botnode.Context, e gateway.EventMessageCreate) error {
			if e.Author.Bot {
				return nil
			}
			return c.Reply("You have rolled a 4.")
		}, botnode.Filter(func(raw []byte) bool { return bytes.Contains(raw, []byte(`"content":"!roll"`)) }))
		return bot
	}

	t := faket.New() // in a test: its *testing.T
	defer t.End()
	tb := botnodetest.Start(t, newBot)
	tb.Say("hello").ExpectNone()
	fmt.Println(tb.Say("!roll").Answer())
	// Output: You have rolled a 4.
}

// A handler that calls a service which is down at times: three more attempts,
// after 10, 20 and 40 ms.
func ExampleRetries() {
	down := errors.New("the weather service is down")
	newBot := func() *botnode.Bot {
		bot := botnode.New()
		botnode.On(bot, "weather", func(c *botnode.Context, e gateway.EventMessageCreate) error {
			if e.Content != "!weather" {
				return nil
			}
			if c.Attempt() < 3 {
				return down
			}
			return c.Reply(fmt.Sprintf("Rain, says attempt %d.", c.Attempt()))
		}, botnode.Retries(3, 10*time.Millisecond))
		return bot
	}

	t := faket.New() // in a test: its *testing.T
	defer t.End()
	tb := botnodetest.Start(t, newBot)
	fmt.Println(tb.Say("!weather").Answer())
	// Output: Rain, says attempt 3.
}

// A handler whose service may hang: its context ends after 200 ms, and it is tried again.
func ExampleTimeout() {
	newBot := func() *botnode.Bot {
		bot := botnode.New()
		botnode.On(bot, "ask", func(c *botnode.Context, e gateway.EventMessageCreate) error {
			if e.Content != "!ask" {
				return nil
			}
			if c.Attempt() == 1 {
				<-c.Done() // stands for a call with the context c
				return context.Cause(c)
			}
			return c.Reply("42, at a later attempt")
		}, botnode.Timeout(200*time.Millisecond), botnode.Retries(10, time.Millisecond))
		return bot
	}

	t := faket.New() // in a test: its *testing.T
	defer t.End()
	tb := botnodetest.Start(t, newBot)
	fmt.Println(tb.Say("!ask").Answer())
	// Output: 42, at a later attempt
}

// Middleware keeps events of blocked guilds from every handler. A turn that is
// skipped by nil is done; one that is refused by an error is tried again.
func ExampleBot_Use() {
	newBot := func() *botnode.Bot {
		bot := botnode.New()
		bot.Use(func(next botnode.HandlerFunc) botnode.HandlerFunc {
			return func(c *botnode.Context) error {
				_, err := c.KV().Get("blocked/" + c.Origin().Guild.String())
				switch {
				case errors.Is(err, botnode.ErrNotFound):
					return next(c)
				case err != nil:
					return err
				}
				return c.KV().Add("skipped", 1) // and nothing else
			}
		})
		botnode.On(bot, "echo", func(c *botnode.Context, e gateway.EventMessageCreate) error {
			if e.Author.Bot {
				return nil
			}
			return c.Reply(e.Content)
		})
		return bot
	}

	t := faket.New() // in a test: its *testing.T
	defer t.End()
	tb := botnodetest.Start(t, newBot)
	good, bad := tb.GuildIDs()[0], tb.GuildIDs()[1]
	tb.PutKV("blocked/"+bad.String(), "")
	fmt.Println(tb.Users(good)[0].Say("hello").Answer())
	tb.Users(bad)[0].Say("hello").ExpectNone()
	fmt.Println("skipped:", tb.KV("skipped"))
	// Output:
	// hello
	// skipped: 1
}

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

// Caches are read in disgo's types; loops hold no lock. Here the caches are
// filled by hand, as in a test; a handler has them from Context.Cache.
func ExampleCache() {
	held := cache.New(cache.DefaultPolicies())
	for _, e := range [][2]string{
		{"READY", `{"user":{"id":"9"},"guilds":[{"id":"100"}]}`},
		{"GUILD_CREATE", `{"id":"100","name":"home","roles":[{"id":"7","name":"admin"}],"members":[
			{"user":{"id":"1","username":"ann"},"roles":["7"]},{"user":{"id":"2","username":"bob"},"roles":[]}]}`},
	} {
		held.Apply(0, 1, e[0], []byte(e[1]))
	}
	c := botnode.CacheOf(held)

	guild, err := c.Guild(100)
	fmt.Println(guild.Name, err)
	for m, err := range c.MembersWithRole(100, 7) {
		if err != nil {
			return
		}
		fmt.Println(m.User.Username, "is an admin")
	}
	_, err = c.Presence(100, 1)
	fmt.Println(err)
	// Output:
	// home <nil>
	// ann is an admin
	// botnode: not in the cache: this cache is disabled in the bot's configuration (presences)
}

// A handler that looks at what somebody has written in the last hour.
func ExampleContext_Cache() {
	bot := botnode.New()
	botnode.On(bot, "repeats", func(c *botnode.Context, e gateway.EventMessageCreate) error {
		hour := botnode.Span{From: time.Now().Add(-time.Hour)}
		for m, err := range c.Cache().ChannelMessagesBy(e.ChannelID, e.Author.ID, hour) {
			if err != nil {
				return err // messages aren't cached unless the configuration says so
			}
			if m.ID != e.ID && m.Content == e.Content {
				return c.Reply("you said that before")
			}
		}
		return nil
	})
}

// Each user gets two fortunes an hour. Other messages don't count, because the handler returns before UseCooldown.
func ExampleUseCooldown() {
	newBot := func() *botnode.Bot {
		bot := botnode.New()
		botnode.On(bot, "fortune", func(c *botnode.Context, e gateway.EventMessageCreate) error {
			if e.Content != "!fortune" {
				return nil
			}
			wait, err := botnode.UseCooldown(c, "fortunes", 2, time.Hour, botnode.PerUser)
			if err != nil {
				return err
			}
			if wait > 0 {
				return botnode.UserError("Ask again in %v.", wait.Round(10*time.Minute))
			}
			return c.Reply("You will be lucky.")
		})
		return bot
	}

	t := faket.New() // in a test: its *testing.T
	defer t.End()
	tb := botnodetest.Start(t, newBot)
	for range 3 {
		fmt.Println(tb.Say("!fortune").Answer())
	}
	tb.Advance(time.Hour)
	fmt.Println(tb.Say("!fortune").Answer())
	// Output:
	// You will be lucky.
	// You will be lucky.
	// Ask again in 1h0m0s.
	// You will be lucky.
}
