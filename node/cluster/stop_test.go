package cluster_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/node/lab"
	"github.com/botnode/botnode/shard"
)

// soon is how long a node waits for a shard to move.
const soon = 3 * time.Second

// stops stops nodes at once and returns how long the last one took.
func stops(t *testing.T, ctx context.Context, l *lab.Lab, ids ...string) time.Duration {
	t.Helper()
	begun := time.Now()
	var wg sync.WaitGroup
	for _, id := range ids {
		wg.Go(func() {
			if err := l.Stop(ctx, id); err != nil {
				t.Errorf("%s: %v", id, err)
			}
		})
	}
	wg.Wait()
	return time.Since(begun)
}

// TestStopsSoon where nobody is left to take anything: all nodes are stopped at once, or
// the majority is gone.
func TestStopsSoon(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := tuned(t, "", nil, "joe", "mike", "robert")
		if took := stops(t, ctx, l, "joe", "mike", "robert"); took > soon {
			t.Errorf("all three took %v", took)
		}
		l, ctx = tuned(t, "", nil, "joe", "mike", "robert")
		owner, err := l.Owner(0)
		must(t, err)
		for _, id := range labtest.Others(l, owner) {
			l.Kill(id)
		}
		if took := stops(t, ctx, l, owner); took > soon {
			t.Errorf("without a majority it took %v", took)
		}
	})
}

// deaf is a bot whose handlers hear of no end.
type deaf struct {
	stuck
	runs chan struct{}
}

func (d deaf) Handle(context.Context, shard.Delivery) shard.Outcome {
	d.runs <- struct{}{}
	<-d.end
	return shard.Outcome{}
}

// TestDeafHandlerHoldsNoNode: a handler that ignores its context costs the hand-over its
// patience and no more.
func TestDeafHandlerHoldsNoNode(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		bot := deaf{stuck{make(chan struct{})}, make(chan struct{}, 8)}
		l, ctx := launch(t, lab.Options{Program: handling("deaf", bot)}, labtest.Names(3)...)
		defer close(bot.end)
		owner, err := l.Owner(0)
		must(t, err)
		_, err = l.Discord().Say(sim.Say{Content: "x"})
		must(t, err)
		<-bot.runs
		if took := stops(t, ctx, l, owner); took > 25*time.Second { // the units in deploy wait for 30
			t.Errorf("it took %v", took)
		}
	})
}
