package botnode_test

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/internal/testkit/faket"
)

// Once an hour, in the whole cluster, the bot counts the hours: a time is like an
// event, it is handled whatever dies, and its writes take effect once.
func ExampleBot_Every() {
	newBot := func() *botnode.Bot {
		bot := botnode.New()
		bot.Every("hours", time.Hour, func(c *botnode.Context) error { return c.KV().Add("hours", 1) })
		return bot
	}

	t := faket.New() // in a test: its *testing.T
	defer t.End()
	tb := botnodetest.Start(t, newBot, botnodetest.Nodes(3))
	tb.Tick("hours")
	tb.KillLeader()
	tb.Tick("hours")
	fmt.Println(tb.KV("hours"), "hours")
	// Output: 2 hours
}

// A greeting on Mondays at eight, in a channel that the store knows.
func ExampleBot_Cron() {
	newBot := func() *botnode.Bot {
		bot := botnode.New()
		bot.Cron("monday", "CRON_TZ=Europe/Berlin 0 8 * * mon", func(c *botnode.Context) error {
			value, err := c.KV().Get("channel")
			if err != nil {
				return err
			}
			channel, err := snowflake.Parse(string(value))
			if err != nil {
				return err
			}
			return c.SendMessage(channel, botnode.Text("A good week to all!"))
		})
		return bot
	}

	t := faket.New() // in a test: its *testing.T
	defer t.End()
	tb := botnodetest.Start(t, newBot)
	tb.PutKV("channel", tb.Channel("news").String())
	fmt.Println(tb.Tick("monday").Answer())
	// Output: A good week to all!
}

// Work that one node of the cluster does, here to note that it does it: when that
// node dies, another one does.
func ExampleBot_LeaderOnly() {
	newBot := func() *botnode.Bot {
		bot := botnode.New()
		bot.LeaderOnly("feed", func(t *botnode.Task) error {
			if err := t.Store().Add("feed/readers", 1); err != nil {
				return err
			}
			<-t.Done() // a program would read a feed until then
			return context.Cause(t)
		})
		return bot
	}

	t := faket.New() // in a test: its *testing.T
	defer t.End()
	tb := botnodetest.Start(t, newBot, botnodetest.Nodes(3))
	tb.Wait("somebody reads the feed", func() bool { return tb.KV("feed/readers") == "1" })
	fmt.Println("one of", len(tb.Nodes()), "nodes reads the feed")
	// Output: one of 3 nodes reads the feed
}

// Work that no two processes of the bot may do at a time. What is written under
// the lock is refused once the lock is another's.
func ExampleBot_WithLock() {
	newBot := func() *botnode.Bot {
		bot := botnode.New()
		botnode.On(bot, "import", func(c *botnode.Context, e gateway.EventMessageCreate) error {
			if e.Content != "!import" {
				return nil
			}
			err := bot.WithLock(c, "import", func(t *botnode.Task) error {
				return t.Store().Put("imported", fmt.Appendf(nil, "under lock number %d", min(t.Fence(), 1)))
			})
			if err != nil {
				return err
			}
			return c.Reply("imported")
		})
		return bot
	}

	t := faket.New() // in a test: its *testing.T
	defer t.End()
	tb := botnodetest.Start(t, newBot)
	fmt.Println(tb.Say("!import").Answer())
	fmt.Println(tb.KV("imported"))
	// Output:
	// imported
	// under lock number 1
}

// What bots set up on READY belongs here: a session that another node resumed
// gets no READY, but a start.
func ExampleBot_OnStart() {
	newBot := func() *botnode.Bot {
		bot := botnode.New()
		bot.OnStart(func(t *botnode.Task, s botnode.Start) error {
			return t.Store().Put("started", fmt.Appendf(nil, "shard %d of %d: %s", s.Shard, s.Shards, s.Reason))
		})
		return bot
	}

	t := faket.New() // in a test: its *testing.T
	defer t.End()
	tb := botnodetest.Start(t, newBot, botnodetest.Nodes(3))
	tb.Wait("the hook has run", func() bool { return tb.KV("started") != "" })
	fmt.Println(tb.KV("started"))
	tb.Kill(tb.Owner(0))
	tb.Wait("it has run elsewhere", func() bool { return strings.HasSuffix(tb.KV("started"), "failover") })
	fmt.Println(tb.KV("started"))
	// Output:
	// shard 0 of 1: normal
	// shard 0 of 1: failover
}

// A reminder is set, the leader dies, and another node sends the reminder when it is due.
func ExampleNewTimer() {
	type remindOptions struct {
		In   time.Duration `desc:"In how long"`
		What string        `desc:"What to remind you of"`
	}
	newBot := func() *botnode.Bot {
		bot := botnode.New()
		reminder := botnode.NewTimer(bot, "reminder", func(c *botnode.Context, what string) error {
			return c.Replyf("Reminder: %s", what) // in the channel of the command
		})
		botnode.Slash(bot, "remind", "Set a reminder", func(i *botnode.Interaction, o remindOptions) error {
			if err := reminder.After(i, o.In, o.What); err != nil {
				return err
			}
			return i.Announce("I'll remind you.") // sent once the timer is committed
		})
		return bot
	}

	t := faket.New() // in a test: its *testing.T
	defer t.End()
	tb := botnodetest.Start(t, newBot, botnodetest.Nodes(3))
	fmt.Println(tb.Command("remind", map[string]any{"in": time.Hour, "what": "water the plants"}).Answer())
	tb.Settle()
	tb.KillLeader()
	fmt.Println(tb.Advance(time.Hour).Answer())
	// Output:
	// I'll remind you.
	// Reminder: water the plants
}
