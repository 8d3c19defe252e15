package node_test

import (
	"context"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
	"github.com/botnode/botnode/shard"
)

// witness notes how many members are cached when a handler is told of a guild.
type witness struct {
	l    func() *lab.Lab
	seen chan int
}

func (w witness) Handle(_ context.Context, d shard.Delivery) shard.Outcome {
	_ = w.l().View(func(b *fsm.Bot) {
		n := 0
		for range b.Cache().GuildMembers(d.Entry.Guild) {
			n++
		}
		w.seen <- n
	})
	return shard.Outcome{}
}

func (witness) Policy(string) shard.HandlerPolicy { return shard.HandlerPolicy{Attempts: 1} }

// TestALargeGuildIsWholeForHandlers: one with so many members that it is cached in steps.
func TestALargeGuildIsWholeForHandlers(t *testing.T) {
	t.Parallel()
	const members = 6000
	var l *lab.Lab
	ready := make(chan struct{})
	w := witness{seen: make(chan int, 8), l: func() *lab.Lab { <-ready; return l }}
	l, err := lab.New(lab.Options{
		Discord: sim.Options{Latency: -1, Guilds: 1, GuildSizes: []int{members}, Presences: members, GlobalLimit: -1, NoRouteLimits: true},
		Program: func(string) node.Program {
			return node.Program{
				Intents: discord.IntentsAll, Handlers: w,
				Interests: []fsm.Interest{{Type: discord.EventGuildCreate, Handlers: []string{"witness"}}},
			}
		},
		Fatal: func(id string, err error) { t.Errorf("%s: %v", id, err) },
	})
	must(t, err)
	close(ready)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(func() {
		cancel()
		must(t, l.Close())
	})
	must(t, l.Add(ctx, "joe"))
	select {
	case n := <-w.seen:
		steps := uint64(0)
		must(t, l.View(func(b *fsm.Bot) { steps = b.Sweeps }))
		if n != members || steps < 5 {
			t.Errorf("the handler sees %d members, after %d steps", n, steps)
		}
	case <-ctx.Done():
		t.Fatal("no handler is told of the guild")
	}
	must(t, l.WaitSettled(ctx))
}
