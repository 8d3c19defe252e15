package botnode_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/testkit/faket"
)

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
