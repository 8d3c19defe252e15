package botnode_test

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

func storiesBot() *botnode.Bot {
	bot := botnode.New()
	botnode.Slash(bot, "no", "x", func(*botnode.Interaction, struct{}) error { return botnode.UserError("No.") })
	botnode.Slash(bot, "broken", "x", func(*botnode.Interaction, struct{}) error {
		return botnode.Final(errors.New("disk full"))
	})
	botnode.Slash(bot, "old", "x", func(i *botnode.Interaction, _ struct{}) error {
		return i.Respond(dgo.MessageCreate{}.AddActionRow(dgo.NewPrimaryButton("Gone", "gone")))
	})
	botnode.On(bot, "hello", func(c *botnode.Context, _ gateway.EventMessageCreate) error {
		return c.Announce("welcome")
	}, botnode.Filter(func(raw []byte) bool { return bytes.Contains(raw, []byte("hello")) }))
	return bot
}

// What only a handler's own side knows reaches the node's stories, and the user's id finds it.
func TestHandlersTellTheirStories(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var bot atomic.Pointer[botnode.Bot]
		tb := simbot.Start(t, func() *botnode.Bot {
			bot.Store(storiesBot())
			return bot.Load()
		}, botnodetest.Nodes(1))
		ann := tb.Member(0)
		find := func(name, what string, match func(story.Record) bool) {
			t.Helper()
			q := story.Query{User: discord.Snowflake(ann.ID), Name: name}
			tb.Wait(what, func() bool {
				return slices.ContainsFunc(botnode.SearchStories(t.Context(), bot.Load(), q), match)
			})
		}
		findRun := func(name, what string, match func(story.Run) bool) (found story.Run) {
			t.Helper()
			find(name, what, func(r story.Record) bool {
				return slices.ContainsFunc(r.Runs, func(run story.Run) bool {
					found = run
					return match(run)
				})
			})
			return found
		}
		skipped := func(want story.Skip) func(story.Record) bool {
			return func(r story.Record) bool { return r.Arrival != nil && slices.Contains(r.Arrival.Skipped, want) }
		}

		ann.Command("no", nil).Expect("No.")
		findRun("no", "a rejection", func(r story.Run) bool { return r.End == story.Rejected && r.Err == "No." })

		told := ann.Command("broken", nil).Answer()
		failed := findRun("broken", "a failure", func(r story.Run) bool { return r.Final })
		if failed.Err != "disk full" || failed.ErrorID == "" || !strings.Contains(told, failed.ErrorID) {
			t.Errorf("the user was told %q of %+v", told, failed)
		}

		ann.Command("old", nil).Components("gone")
		ann.Click("gone").Answer()
		find("gone", "an unknown button",
			skipped(story.Skip{Handler: botnode.InteractionsHandler, Reason: story.NoCommand}))
		findRun("old", "an answer", func(r story.Run) bool {
			return slices.ContainsFunc(r.Requests, func(q story.Request) bool { return q.Answer && q.Status/100 == 2 })
		})

		ann.Say("anything else")
		find("", "a filtered message", skipped(story.Skip{Handler: "hello", Reason: story.Filtered}))

		tb.Deny(ann.Channel, dgo.PermissionSendMessages)
		ann.Say("hello")
		set := findRun("", "an announcement", func(r story.Run) bool {
			return r.Handler == "hello" && len(r.Timers) == 1
		})
		refused := findRun(set.Timers[0].Name, "its refusal", func(r story.Run) bool {
			return r.End == story.DeadLetter
		})
		if q := refused.Requests; len(q) != 1 || q[0].Code != 50013 || q[0].Channel != discord.Snowflake(ann.Channel) {
			t.Errorf("the announcement's requests are %+v", q)
		}
		tb.DeadLetters()
	})
}
