package cluster_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
	"github.com/botnode/botnode/shard"
)

// Supervisors wait ten seconds. The tests' limits are wider than what an idle machine
// needs, and below what a node took that waited for a majority.
const soon = 9 * time.Second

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
	took := time.Since(begun)
	t.Logf("%v: %v", ids, took.Round(time.Millisecond))
	return took
}

// TestStopsSoon where nobody is left to take anything: all nodes are stopped at once, or
// the majority is gone.
func TestStopsSoon(t *testing.T) {
	t.Parallel()
	l, ctx := tuned(t, "", nil, "joe", "mike", "robert")
	if took := stops(t, ctx, l, "joe", "mike", "robert"); took > soon {
		t.Errorf("all three took %v", took)
	}
	l, ctx = tuned(t, "", nil, "joe", "mike", "robert")
	owner, err := l.Owner(0)
	must(t, err)
	for _, id := range l.Living() {
		if id != owner {
			l.Kill(id)
		}
	}
	if took := stops(t, ctx, l, owner); took > soon {
		t.Errorf("without a majority it took %v", took)
	}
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
	t.Parallel()
	bot := deaf{stuck{make(chan struct{})}, make(chan struct{}, 8)}
	l, err := lab.New(lab.Options{
		Discord: sim.Options{Latency: -1, GlobalLimit: -1, NoRouteLimits: true},
		Program: func(string) node.Program {
			return node.Program{
				Intents: discord.IntentsDefault, Handlers: bot,
				Interests: []fsm.Interest{{Type: discord.EventMessageCreate, Handlers: []string{"deaf"}}},
			}
		},
		Fatal: func(id string, err error) { t.Errorf("%s: %v", id, err) },
	})
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	defer func() { must(t, l.Close()) }()
	defer close(bot.end)
	for i := range 3 {
		must(t, l.Add(ctx, name(i)))
	}
	must(t, l.WaitSettled(ctx))
	owner, err := l.Owner(0)
	must(t, err)
	_, err = l.Discord().Say(sim.Say{Content: "x"})
	must(t, err)
	<-bot.runs
	if took := stops(t, ctx, l, owner); took > soon+2*time.Second {
		t.Errorf("it took %v", took)
	}
}
