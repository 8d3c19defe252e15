package author

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/author/interactions"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/diagnostics/metrics"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
)

// commandCounter counts the turns of commands.
type commandCounter struct {
	*metrics.Meter
	mu    sync.Mutex // guards turns
	turns map[string]int
}

func (c *commandCounter) CommandEnded(_, command, result string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.turns[command+" "+result]++
}

func (c *commandCounter) count(what string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.turns[what]
}

// clumsyBot has commands that fail, and that say nothing.
func clumsyBot() *botnode.Bot {
	b := botnode.New()
	fail := func(*botnode.Interaction) error { return errors.New("no database") }
	shop := b.Group("shop", "Sells")
	botnode.Slash(shop, "buy", "Buys", func(i *botnode.Interaction, _ struct{}) error { return fail(i) })
	botnode.Slash(shop, "look", "Looks", func(*botnode.Interaction, struct{}) error { return nil })
	b.Component("item/{id}", fail)
	return b
}

// TestFailedCommandsAreNamedAndOver: the log and the metrics have the command, and its
// event is no dead letter, since nobody could answer it any more.
func TestFailedCommandsAreNamedAndOver(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		meter := &commandCounter{Meter: metrics.NewMeter(), turns: make(map[string]int)}
		c := start(t, clumsyBot, setup{tune: func(o *node.Options) { o.Metrics = meter }})
		said := func(code, command, text string) bool {
			lines := c.logs.FilterField(zap.String("code", code)).FilterField(zap.String("command", command))
			return lines.FilterMessageSnippet(text).Len() > 0
		}
		sub := func(name string) sim.Interact {
			return sim.Interact{Name: "shop", Options: []map[string]any{{"name": name, "type": 1, "options": []any{}}}}
		}
		c.interact(sub("look"))
		wait.Until(t, "the log tells of the missing answer", func() bool {
			return said("interaction_unanswered", "shop/look", "without responding")
		})
		c.interact(sub("buy"))
		c.interact(sim.Interact{Type: 3, Data: map[string]any{"custom_id": "item/7", "component_type": 2}})
		for _, name := range []string{"shop/buy", "component item/{id}"} {
			wait.Until(t, name+" is given up", func() bool {
				return said("handler_failed", name, "dropping the interaction")
			})
			if got := meter.count(name + " failed"); got != 5 {
				t.Errorf("%s has failed %d times in the metrics", name, got)
			}
		}
		c.settle()
		if dead := c.deadLetters(); len(dead) > 0 || meter.count("shop/look ok") != 1 {
			t.Errorf("dead letters: %d; turns: %v", len(dead), meter.turns)
		}

		// Who wants interactions of any age can have them again.
		late := clumsyBot()
		late.SetOptions(botnode.InteractionsHandler, botnode.AnyAge())
		c.newBot = just(late)
		c.restart("joe")
		c.settle()
		c.interact(sub("buy"))
		wait.Until(t, "its event is a dead letter", func() bool { return len(c.deadLetters()) == 1 })
		d := c.deadLetters()[0]
		if !strings.HasPrefix(d.Err, "shop/buy: ") {
			t.Errorf("the dead letter says %q", d.Err)
		}
		time.Sleep(interactions.AnswerWindow)

		c.newBot = clumsyBot
		c.restart("joe")
		time.Sleep(interactions.TokenWindow - 2*time.Minute)
		if len(c.deadLetters()) != 1 {
			t.Error("the dead letter is dropped while a retry could still answer a deferral")
		}
		time.Sleep(2 * time.Minute)
		wait.Until(t, "a program without use for it drops it", func() bool { return len(c.deadLetters()) == 0 })
	})
}

func TestCommandOfAnOutageIsDeferredByANodeThatHasJustStarted(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		slowBot := func() *botnode.Bot {
			b := botnode.New()
			botnode.Slash(b, "work", "Takes long", func(i *botnode.Interaction, _ struct{}) error {
				if err := pause.For(i, 5*time.Second); err != nil {
					return err
				}
				return i.Announcef("done")
			})
			return b
		}
		c := start(t, slowBot, setup{})
		c.Kill("joe")
		command := c.interact(sim.Interact{Name: "work"})
		time.Sleep(1500 * time.Millisecond)
		must(t, c.Restart(c.ctx, "joe"))
		wait.Until(t, "the user has the answer", func() bool {
			isAnswer := func(p sim.Posted) bool { return p.Interaction == command.ID && p.Content == "done" }
			return slices.ContainsFunc(c.sim.Ledger().Posted(), isAnswer)
		})
	})
}
