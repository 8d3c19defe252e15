package author

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// withOwnAnswer adds a handler of the event itself, which answers after a moment.
func withOwnAnswer(bot func() *botnode.Bot) func() *botnode.Bot {
	return func() *botnode.Bot {
		b := bot()
		botnode.On(b, "own", func(c *botnode.Context, e gateway.EventInteractionCreate) error {
			if err := pause.For(c, 100*time.Millisecond); err != nil {
				return err
			}
			client, err := c.REST()
			if err != nil {
				return err
			}
			return client.CreateInteractionResponse(e.ID(), e.Token(), dgo.InteractionResponse{
				Type: dgo.InteractionResponseTypeCreateMessage, Data: dgo.MessageCreate{Content: "own"},
			})
		})
		return b
	}
}

func (c *cluster) wantOwnAnswer() {
	c.t.Helper()
	c.pass(10 * time.Second)
	posted := c.sim.Ledger().Posted()
	if !slices.ContainsFunc(posted, func(p sim.Posted) bool { return p.Content == "own" }) {
		c.t.Errorf("the handler's answer isn't shown: %+v", posted)
	}
}

func TestATimelyInteractionRunsAlthoughDiscordHasToldNoTime(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := start(t, withOwnAnswer(botnode.New), setup{nodes: 3})
		leader, _ := c.leader()
		isUsed := func(id string) bool { return id == leader || id == c.firstOwner() }
		unused := slices.DeleteFunc(c.Living(), isUsed)[0]
		c.inject(sim.Fault{Kind: "rest_error", Bucket: "gateway"})
		must(t, c.Move(c.ctx, 0, unused))
		c.settle()
		c.interact(sim.Interact{Name: "own"})
		c.wantOwnAnswer()
	})
}

func TestTheRouterDefersNoInteractionOfAnotherHandler(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := start(t, withOwnAnswer(payBot(atOnce)), setup{})
		c.pass(10 * time.Second)
		c.inject(sim.Fault{Kind: "delay", MS: 2300})
		c.interact(sim.Interact{Name: "own"})
		c.pass(time.Millisecond)
		c.inject(sim.Fault{Kind: "clear"})
		c.wantOwnAnswer()
	})
}

func TestARetryRunsIfDiscordCallsItsDeferredInteractionUnknown(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		failOnce := func(i *botnode.Interaction) error {
			if err := i.Defer(false); err != nil || i.Attempt() > 1 {
				return err
			}
			return errors.New("the database is down")
		}
		bot := payBot(failOnce, botnode.Retries(2, 5*time.Second))
		c := start(t, bot, setup{discord: sim.Options{AnsweredIsUnknown: true}})
		c.interact(payments[0])
		c.wantPaid(1)
	})
}

// TestADeferredCommandOutlivesAWrongClock has the only node come back with a clock that is 20 minutes ahead.
func TestADeferredCommandOutlivesAWrongClock(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var isRestarted atomic.Bool
		c := start(t, payBot(func(i *botnode.Interaction) error {
			if err := i.Defer(false); err != nil || isRestarted.Load() {
				return err
			}
			<-i.Done()
			return i.Err()
		}), setup{discord: sim.Options{ResumeWindow: time.Hour, TokenWindow: time.Hour}})
		c.interact(payments[0])
		c.pass(500 * time.Millisecond)
		c.Kill("joe")
		isRestarted.Store(true)
		c.ctx = t.Context() // the wait outlasts the cluster's own
		const jump = 20 * time.Minute
		c.pass(jump + 5*time.Second)
		c.sim.SetClockLead(-jump)
		c.restart("joe")
		c.wantCount("paid", 1)
	})
}

func TestErrorsSayThatAnExpiredCommandHasCommitted(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := start(t, payBot(atOnce), setup{})
		c.interact(payments[0])
		c.wantPaid(1)
		c.inject(sim.Fault{Kind: "rest_delay", MS: 4000})
		c.interact(payments[0])
		c.wantCount("paid", 2)
		wait.Until(t, "the list of errors tells of the commit", func() (isTold bool) {
			c.Node("joe").View(func(s *fsm.State) {
				for _, g := range s.Bot("default").Errors() {
					isTold = isTold || strings.Contains(g.Text, "its handler has committed")
				}
			})
			return isTold
		})
	})
}

// formBot has the command "form", which opens a modal after some work.
func formBot(work time.Duration) func() *botnode.Bot {
	return func() *botnode.Bot {
		b := botnode.New()
		botnode.Slash(b, "form", "x", func(i *botnode.Interaction, _ struct{}) error {
			if err := cmp.Or(pause.For(i, work), i.KV().Add("opened", 1)); err != nil {
				return err
			}
			return i.Modal(dgo.NewModalCreate("form", "Form").AddLabel("Name", dgo.NewShortTextInput("name")))
		})
		return b
	}
}

// TestAModalOpensAfterAnOutage has commands whose age a new process can't tell from Discord's first response.
func TestAModalOpensAfterAnOutage(t *testing.T) {
	for _, work := range []time.Duration{0, 300 * time.Millisecond} {
		simtest.Sub(t, fmt.Sprint("work ", work), func(t *testing.T) {
			c := start(t, formBot(work), setup{})
			c.interact(sim.Interact{Name: "form"})
			c.wantCount("opened", 1)
			for i := range 4 {
				// The doubt depends on the part of a second in which the process gets its response.
				nextSecond := time.Now().Truncate(time.Second).Add(time.Second)
				c.pass(time.Until(nextSecond) + time.Duration(i)*time.Second/4)
				c.restart("joe")
				c.settle()
				c.interactLate(sim.Interact{Name: "form"}, 2200)
				c.pass(5 * time.Second)
				c.wantCount("opened", i+2)
			}
		})
	}
}
