package node_test

import (
	"context"
	"testing"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/node/lab"
	"github.com/botnode/botnode/shard"
)

// witness notes how many members are cached when a handler is told of a guild.
type witness struct {
	l    *lab.Lab
	seen chan int
}

func (w *witness) Handle(_ context.Context, d shard.Delivery) shard.Outcome {
	_ = w.l.View(func(b *fsm.Bot) {
		n := 0
		for range b.Cache().GuildMembers(d.Entry.Guild) {
			n++
		}
		w.seen <- n
	})
	return shard.Outcome{}
}

func (*witness) Policy(string) shard.HandlerPolicy { return shard.HandlerPolicy{Attempts: 1} }

// TestALargeGuildIsWholeForHandlers: one with so many members that it is cached in steps.
func TestALargeGuildIsWholeForHandlers(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const members = 6000
		w := &witness{seen: make(chan int, 8)}
		l, ctx := labtest.New(t, lab.Options{
			Discord: labtest.Unlimited(sim.Options{Guilds: 1, GuildSizes: []int{members}, Presences: members}),
			Program: handling(discord.EventGuildCreate, "witness", w),
		})
		w.l = l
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
	})
}
