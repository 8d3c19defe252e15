package author

import (
	"cmp"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// hangingBot has commands that stop at various points, until release is closed.
func hangingBot(release <-chan struct{}) func() *botnode.Bot {
	hang := func(i *botnode.Interaction) error {
		select {
		case <-release:
		case <-i.Done():
		}
		return i.Reply("done")
	}
	deferAndHang := func(i *botnode.Interaction) error {
		if err := i.Defer(false); err != nil {
			return err
		}
		return hang(i)
	}
	return func() *botnode.Bot {
		b := botnode.New()
		slash := func(name string, f func(*botnode.Interaction) error, opts ...botnode.Option) {
			botnode.Slash(b, name, "x", func(i *botnode.Interaction, _ struct{}) error { return f(i) }, opts...)
		}
		slash("report", deferAndHang)
		slash("silent", hang, botnode.Timeout(time.Hour))
		slash("edited", func(i *botnode.Interaction) error {
			client, err := i.REST()
			if err = cmp.Or(err, i.Defer(false)); err != nil {
				return err
			}
			progress := dgo.MessageUpdate{Content: new("50%")}
			if _, err := client.UpdateInteractionResponse(i.ApplicationID(), i.Token(), progress); err != nil {
				return err
			}
			return hang(i)
		})
		b.Component("order/{note}", deferAndHang)
		return b
	}
}

func TestStatusNamesTheCommandsThatHang(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		release := make(chan struct{})
		c := start(t, hangingBot(release), setup{})
		c.interact(sim.Interact{Name: "report"})
		c.pass(2 * time.Second)
		c.interact(sim.Interact{Name: "silent"})
		c.pass(time.Second)
		c.interact(sim.Interact{Type: 3, Data: map[string]any{"custom_id": "order/secret", "component_type": 2}})
		c.interact(sim.Interact{Name: "report"})
		c.interact(sim.Interact{Name: "edited"})
		c.pass(26 * time.Second)
		if p := c.problem("commands_wait"); p.Code != "" {
			t.Errorf("after 29 s: %+v", p)
		}

		c.interact(sim.Interact{Name: "report"}) // too young to count
		c.pass(11 * time.Second)
		const want = "users of bot default have waited over 30s for a deferred answer: " +
			"/report (2 uses, the oldest for 40s), /silent (1 use, the oldest for 38s), " +
			"component order/{note} (1 use, the oldest for 37s)"
		if got := c.problem("commands_wait").Message; got != want {
			t.Errorf("the status says %q, want %q", got, want)
		}

		close(release)
		c.settle()
		if p := c.problem("commands_wait"); p.Code != "" {
			t.Errorf("after the answers: %+v", p)
		}
	})
}

func TestADeferredCommandThatOutlivesARestartIsNoLag(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := start(t, hangingBot(nil), setup{})
		c.ctx = t.Context() // the command outlasts the cluster's own
		c.interact(sim.Interact{Name: "report"})
		c.pass(5 * time.Second)
		c.restart("joe")
		for _, after := range []time.Duration{90 * time.Second, 12 * time.Minute} {
			c.pass(after)
			if st := c.status(); st.Health != "ok" || c.problem("commands_wait").Code == "" {
				t.Errorf("after another %v the cluster is %s: %+v", after, st.Health, st.Problems)
			}
		}
	})
}
