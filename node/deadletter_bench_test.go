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

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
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
	check := func(err error) {
		b.Helper()
		if err != nil {
			b.Fatal(err)
		}
	}
	var mended atomic.Bool
	l, err := lab.New(lab.Options{
		Discord: sim.Options{Latency: -1}, Dir: b.TempDir(),
		Program: func(string) node.Program {
			return node.Program{
				Intents: discord.IntentsDefault, Handlers: mendable{&mended},
				Interests: []fsm.Interest{{Type: "MESSAGE_CREATE", Handlers: []string{"save"}}},
			}
		},
		Tune:  func(_ string, o *node.Options) { o.Bots[0].Seed.MaxAttempts = 1 },
		Fatal: func(id string, err error) { b.Errorf("%s: %v", id, err) },
	})
	check(err)
	b.Cleanup(func() { check(l.Close()) })
	ctx := b.Context()
	for _, id := range []string{"joe", "mike", "robert"} {
		check(l.Add(ctx, id))
	}
	check(l.WaitSettled(ctx))
	await := func(dead int) {
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		check(pause.Try(ctx, 10*time.Millisecond, func() (err error) {
			_ = l.View(func(bot *fsm.Bot) {
				if pending, _ := bot.Pending(); bot.DeadCount() != dead || pending > 0 {
					err = fmt.Errorf("%d dead letters and %d pending events, want %d and 0", bot.DeadCount(), pending, dead)
				}
			})
			return err
		}))
	}
	for i := 1; i <= letters; i++ {
		_, err := l.Emit("MESSAGE_CREATE", map[string]string{"id": fmt.Sprint(i), "channel_id": fmt.Sprint(1 + i%100)})
		check(err)
		if i%2000 == 0 {
			await(i)
		}
	}
	mended.Store(true)
	s, err := admin.NewServer(admin.ServerOptions{Addr: "127.0.0.1:0", Backend: l.Node("mike").Admin()})
	check(err)
	s.Start()
	defer func() { check(s.Stop(ctx)) }()
	c := &api.Client{BaseURL: "http://" + s.Addr()}

	b.ResetTimer()
	req, _ := http.NewRequestWithContext(ctx, http.MethodGet, c.BaseURL+"/v1/dead-letters/groups", nil)
	res, err := http.DefaultClient.Do(req)
	check(err)
	_, err = io.Copy(io.Discard, res.Body)
	check(errors.Join(err, res.Body.Close()))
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
