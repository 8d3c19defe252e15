package node_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
	"github.com/botnode/botnode/shard"
)

// mendable handlers fail until they are mended.
type mendable struct{ mended *atomic.Bool }

func (m mendable) Handle(_ context.Context, d shard.Delivery) shard.Outcome {
	if m.mended.Load() {
		return shard.Outcome{}
	}
	return shard.Outcome{Err: fmt.Errorf("save message %d: %w", d.Entry.Pos, errors.ErrUnsupported)}
}

func (mendable) Policy(string) shard.HandlerPolicy { return shard.HandlerPolicy{} }

// BenchmarkDeadLetters has a follower of three nodes on disk group 100,000 dead letters, and then retry or drop them.
// Run it with -benchtime 1x.
func BenchmarkDeadLetters(b *testing.B) {
	for _, verb := range []string{"retry", "drop"} {
		b.Run(verb, func(b *testing.B) { benchmarkDeadLetters(b, verb == "retry") })
	}
}

func benchmarkDeadLetters(b *testing.B, retry bool) {
	const letters = 100_000
	var mended atomic.Bool
	l, _ := labtest.Settled(b, lab.Options{
		Discord: sim.Options{Latency: -1}, Dir: b.TempDir(),
		Program: func(string) node.Program {
			return node.Program{
				Intents: discord.IntentsDefault, Handlers: mendable{&mended},
				Interests: []fsm.Interest{{Type: "MESSAGE_CREATE", Handlers: []string{"save"}}},
			}
		},
		Tune: func(_ string, o *node.Options) { o.Bots[0].Seed.MaxAttempts = 1 },
	}, "joe", "mike", "robert")
	ctx := b.Context()
	await := func(dead int) {
		wait.For(b, "the dead letters", func() (err error) {
			_ = l.View(func(bot *fsm.Bot) {
				pending, _ := bot.Pending()
				err = wait.That(bot.DeadCount() == dead && pending == 0, "%d, and %d pending", bot.DeadCount(), pending)
			})
			return err
		})
	}
	for i := 1; i <= letters; i++ {
		_, err := l.Emit("MESSAGE_CREATE", map[string]string{"id": fmt.Sprint(i), "channel_id": fmt.Sprint(1 + i%100)})
		must(b, err)
		if i%2000 == 0 {
			await(i)
		}
	}
	mended.Store(true)
	c := apiOf(b, l.Node("mike"))

	b.ResetTimer()
	req, _ := http.NewRequestWithContext(ctx, http.MethodGet, c.BaseURL+"/v1/dead-letters/groups", nil)
	res, err := c.HTTP.Do(req)
	must(b, err)
	_, err = io.Copy(io.Discard, res.Body)
	must(b, errors.Join(err, res.Body.Close()))
	b.ReportMetric(float64(b.Elapsed().Milliseconds()), "ms-groups")
	began := time.Now()
	n, err := c.AllDeadLetters(ctx, "", retry)
	if err != nil || n.Done != letters {
		b.Fatalf("%+v, %v", n, err)
	}
	b.ReportMetric(time.Since(began).Seconds(), "s-answered")
	await(0)
	b.ReportMetric(time.Since(began).Seconds(), "s-handled")
}
