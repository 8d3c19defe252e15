package cluster

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/metrics"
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
	b.Command(dgo.SlashCommandCreate{Name: "shop", Description: "Sells", Options: []dgo.ApplicationCommandOption{
		dgo.ApplicationCommandOptionSubCommand{Name: "buy", Description: "Buys"},
		dgo.ApplicationCommandOptionSubCommand{Name: "look", Description: "Looks"},
	}}, nil)
	b.Subcommand("shop/buy", fail)
	b.Subcommand("shop/look", func(*botnode.Interaction) error { return nil })
	b.Component("item/{id}", fail)
	return b
}

func deadLetters(n *node.Node) (out []*fsm.DeadLetter) {
	_, _ = n.Bot("default", func(b *fsm.Bot) { out = b.DeadLetters() })
	return out
}

// TestFailedCommandsAreNamedAndOver: the log and the metrics have the command, and its
// event is no dead letter, since nobody could answer it any more.
func TestFailedCommandsAreNamedAndOver(t *testing.T) {
	t.Parallel()
	s := smallSim(t, 1)
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
	defer cancel()
	core, logs := observer.New(zapcore.InfoLevel)
	said := func(code, command, text string) bool {
		for _, e := range logs.FilterField(zap.String("code", code)).FilterField(zap.String("command", command)).All() {
			if strings.Contains(e.Message, text) {
				return true
			}
		}
		return false
	}
	run := func(in sim.Interact) {
		t.Helper()
		if _, err := s.Interact(in); err != nil {
			t.Fatal(err)
		}
	}
	sub := func(name string) sim.Interact {
		return sim.Interact{Name: "shop", Options: []map[string]any{{"name": name, "type": 1, "options": []any{}}}}
	}
	meter := &commandCounter{Meter: metrics.NewMeter(), turns: make(map[string]int)}
	dir := t.TempDir()
	n := startBot(t, s, clumsyBot(), "joe", dir, zap.New(core), node.Options{Bootstrap: true, Metrics: meter})
	waitGuilds(t, ctx, n, s)
	run(sub("look"))
	until(t, ctx, "the log tells of the missing answer", func() bool { return said("interaction_unanswered", "shop/look", "without responding") })
	run(sub("buy"))
	run(sim.Interact{Type: 3, Data: map[string]any{"custom_id": "item/7", "component_type": 2}})
	for _, name := range []string{"shop/buy", "component item/{id}"} {
		until(t, ctx, name+" is given up", func() bool { return said("handler_failed", name, "dropping the interaction") })
		if got := meter.count(name + " failed"); got != 5 {
			t.Errorf("%s has failed %d times in the metrics", name, got)
		}
	}
	until(t, ctx, "all events are done with", func() bool {
		left := 1
		_, _ = n.Bot("default", func(b *fsm.Bot) { left, _ = b.Pending() })
		return left == 0
	})
	if dead := deadLetters(n); len(dead) > 0 || meter.count("shop/look ok") != 1 {
		t.Errorf("dead letters: %d; turns: %v", len(dead), meter.turns)
	}
	kill(t, n)

	// Who wants interactions of any age can have them again.
	late := clumsyBot()
	late.LateInteractions(botnode.InteractionsHandler)
	n = startBot(t, s, late, "joe", dir, zap.New(core), node.Options{Bootstrap: true})
	waitReady(t, ctx, n)
	run(sub("buy"))
	until(t, ctx, "its event is a dead letter", func() bool { return len(deadLetters(n)) == 1 })
	d := deadLetters(n)[0]
	if !strings.HasPrefix(d.Err, "shop/buy: ") {
		t.Errorf("the dead letter says %q", d.Err)
	}
	until(t, ctx, "it is too old to be answered", func() bool { return time.Since(time.UnixMilli(d.Entry.At)) > 3*time.Second })
	kill(t, n)

	n = startBot(t, s, clumsyBot(), "joe", dir, zap.New(core), node.Options{Bootstrap: true})
	defer func() { kill(t, n) }()
	until(t, ctx, "a program without use for it drops it", func() bool { return n.CaughtUp() && len(deadLetters(n)) == 0 })
}
