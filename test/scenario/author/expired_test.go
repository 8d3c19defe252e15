package author

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// clockLeads are by how much Discord's clock is ahead of the nodes'.
var clockLeads = []time.Duration{0, time.Hour, -time.Hour, 2500 * time.Millisecond, -2500 * time.Millisecond}

// payments are a command, a click and a form, all of which payBot handles.
var payments = []sim.Interact{
	{Name: "pay"},
	{Type: 3, Data: map[string]any{"custom_id": "pay", "component_type": 2}},
	{Type: 5, Data: map[string]any{"custom_id": "pay", "components": []any{}}},
}

// payBot counts each payment in the key paid, and only announces its answer. before is called first.
func payBot(before func(*botnode.Interaction) error, opts ...botnode.Option) func() *botnode.Bot {
	pay := func(i *botnode.Interaction) error {
		if err := before(i); err != nil {
			return err
		}
		if err := i.KV().Add("paid", 1); err != nil {
			return err
		}
		return i.Announce("paid")
	}
	return func() *botnode.Bot {
		b := botnode.New()
		botnode.Slash(b, "pay", "x", func(i *botnode.Interaction, _ struct{}) error { return pay(i) }, opts...)
		b.Component("pay", pay)
		b.Modal("pay", pay)
		return b
	}
}

// withListener adds a handler that botnode never defers for. It counts all interactions in the key seen.
func withListener(bot func() *botnode.Bot) func() *botnode.Bot {
	return func() *botnode.Bot {
		b := bot()
		botnode.On(b, "listener", func(c *botnode.Context, _ gateway.EventInteractionCreate) error {
			return c.KV().Add("seen", 1)
		})
		return b
	}
}

func atOnce(*botnode.Interaction) error { return nil }

func isNotTheAnswer(p sim.Posted) bool { return p.Content != "paid" || p.Edited }

func (c *cluster) payEachWay() {
	for _, in := range payments {
		c.interact(in)
	}
}

func (c *cluster) payLate(ms int) { c.interactLate(payments[0], ms) }

// interactLate has the gateway hold an interaction and the events behind it for so many milliseconds.
func (c *cluster) interactLate(in sim.Interact, ms int) {
	c.inject(sim.Fault{Kind: "delay", MS: ms})
	c.interact(in)
	c.pass(time.Millisecond)
	c.inject(sim.Fault{Kind: "clear"})
}

// pass lets time pass on the virtual clock.
func (c *cluster) pass(d time.Duration) { must(c.t, pause.For(c.ctx, d)) }

// wantCount checks a counter once all events are handled.
func (c *cluster) wantCount(key string, want int) {
	c.t.Helper()
	if want == 0 {
		c.wantValue(key, "")
	} else {
		c.wantValue(key, strconv.Itoa(want))
	}
}

// wantPaid checks that so many payments have taken effect, and that Discord has accepted an answer to as many.
func (c *cluster) wantPaid(want int) {
	c.t.Helper()
	c.wantCount("paid", want)
	if got := c.sim.Ledger().Summary().Interactions.Acked; got != want {
		c.t.Errorf("%d interactions were answered, want %d", got, want)
	}
}

func TestInteractionsOfAnOutageTakeNoEffect(t *testing.T) {
	for _, lead := range clockLeads {
		simtest.Sub(t, fmt.Sprint("Discord's clock leads by ", lead), func(t *testing.T) {
			c := start(t, withListener(payBot(atOnce)), setup{discord: sim.Options{ClockLead: lead}})
			c.payEachWay()
			c.wantPaid(3)
			if slices.ContainsFunc(c.sim.Ledger().Posted(), isNotTheAnswer) {
				t.Errorf("a timely interaction was deferred: %+v", c.sim.Ledger().Posted())
			}

			c.Kill("joe")
			c.payEachWay()
			c.pass(3100 * time.Millisecond)
			c.restart("joe")
			c.wantPaid(3)
			c.wantCount("seen", 3)
			c.pass(5 * time.Second)
			if late := c.sim.Ledger().Summary().Interactions.Late; late > 2*len(payments) {
				t.Errorf("%d requests for expired interactions, want at most one for each handler", late)
			}

			c.payEachWay()
			c.wantPaid(6)
			c.wantCount("seen", 6)
		})
	}
}

// TestALateInteractionIsPaidOnlyIfItIsAnswered tries ages around the deadline, which Discord's whole seconds can't tell
// apart.
func TestALateInteractionIsPaidOnlyIfItIsAnswered(t *testing.T) {
	const half = 500 * time.Millisecond
	for _, lead := range []time.Duration{half, -half, time.Hour + half, -time.Hour - half} {
		simtest.Sub(t, fmt.Sprint("Discord's clock leads by ", lead), func(t *testing.T) {
			c := start(t, payBot(atOnce), setup{discord: sim.Options{ClockLead: lead}})
			inTime := 0
			for _, ms := range []int{3050, 2900, 1000, 3400, 2000, 2600, 3900} {
				c.payLate(ms)
				c.pass(5 * time.Second)
				if ms < 3000 {
					inTime++
				}
				c.wantPaid(inTime)
			}
		})
	}
}

func TestASurelyExpiredInteractionCostsNoRequest(t *testing.T) {
	for _, lead := range clockLeads {
		simtest.Sub(t, fmt.Sprint("Discord's clock leads by ", lead), func(t *testing.T) {
			c := start(t, payBot(atOnce), setup{discord: sim.Options{ClockLead: lead}})
			c.payLate(5000)
			c.pass(10 * time.Second)
			c.wantPaid(0)
			if late := c.sim.Ledger().Summary().Interactions.Late; late > 0 {
				t.Errorf("%d requests for the expired interaction", late)
			}
		})
	}
}

func TestAQuickFailoverSkipsNoInteraction(t *testing.T) {
	for _, lead := range clockLeads[:3] {
		simtest.Sub(t, fmt.Sprint("Discord's clock leads by ", lead), func(t *testing.T) {
			c := start(t, withListener(payBot(atOnce)), setup{nodes: 3, discord: sim.Options{ClockLead: lead}})
			c.Kill(c.firstOwner())
			c.payEachWay()
			c.wantPaid(3)
			c.wantCount("seen", 3)
		})
	}
}

func TestAnInteractionThatAnOutageHasInterrupted(t *testing.T) {
	step := func(i *botnode.Interaction) error {
		_, err := botnode.Step(i, "charge", func(context.Context, string) (bool, error) { return true, nil })
		return err
	}
	deferIt := func(i *botnode.Interaction) error { return i.Defer(false) }
	for name, tt := range map[string]struct {
		first       func(*botnode.Interaction) error
		runs, down  time.Duration
		opts        []botnode.Option
		failedTries int
		paid        int
	}{
		"never answered":             {first: atOnce},
		"never answered, any age":    {first: atOnce, opts: []botnode.Option{botnode.AnyAge()}, paid: 1},
		"never answered, API fails":  {first: atOnce, failedTries: 12},
		"answered":                   {first: func(i *botnode.Interaction) error { return i.Reply("soon") }, paid: 1},
		"deferred":                   {first: deferIt, paid: 1},
		"deferred, API fails":        {first: deferIt, failedTries: 12, paid: 1},
		"deferred by the node":       {first: atOnce, runs: 2 * time.Second, paid: 1},
		"deferred, token has ended":  {first: deferIt, down: 15 * time.Minute},
		"has called another service": {first: step, paid: 1},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			var isRestarted atomic.Bool
			c := start(t, payBot(func(i *botnode.Interaction) error {
				if err := tt.first(i); err != nil || isRestarted.Load() {
					return err
				}
				<-i.Done()
				return i.Err()
			}, tt.opts...), setup{discord: sim.Options{ResumeWindow: time.Hour}})
			c.interact(payments[0])
			c.pass(tt.runs + 500*time.Millisecond)
			c.Kill("joe")
			isRestarted.Store(true)
			c.ctx = t.Context() // the longest outage outlasts the cluster's own
			c.pass(tt.down + 5*time.Second)
			if tt.failedTries > 0 {
				c.inject(sim.Fault{Kind: "rest_error", Bucket: "interactions.callback", Count: tt.failedTries})
			}
			c.restart("joe")
			c.wantCount("paid", tt.paid)
		})
	}
}

func TestAnInteractionThatExpiresInABacklogTakesNoEffect(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		slow := func(i *botnode.Interaction) error { return pause.For(i, time.Second) }
		c := start(t, payBot(slow, botnode.InOrder(botnode.ByGuild)), setup{})
		c.payLate(1500) // the node reads all commands when half of their time is over
		for range 4 {
			c.interact(payments[0])
		}
		c.pass(10 * time.Second)
		c.wantPaid(2)
	})
}

// TestAnInteractionThatExpiresDuringItsRunTakesNoEffect has a deferral come too late, as from a paused process.
func TestAnInteractionThatExpiresDuringItsRunTakesNoEffect(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := start(t, payBot(func(i *botnode.Interaction) error { return pause.For(i, 5*time.Second) }), setup{})
		c.inject(sim.Fault{Kind: "rest_delay", MS: 1500})
		c.interact(payments[0])
		c.wantPaid(0)
	})
}
