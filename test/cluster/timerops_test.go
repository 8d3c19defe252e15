package cluster

import (
	"context"
	"testing"
	"time"

	"go.uber.org/zap/zaptest"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/node"
)

// TestOperatorsRunTimers: one that is due tomorrow runs now, once, with what it was given.
func TestOperatorsRunTimers(t *testing.T) {
	s := smallSim(t, 1)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	b := botnode.New()
	botnode.OnTimer(b, "count", func(c *botnode.Context, by int64) error { return c.KV().Add("counted", by) })
	n := startBot(t, s, b, "joe", t.TempDir(), zaptest.NewLogger(t), node.Options{Bootstrap: true})
	defer func() { kill(t, n) }()
	waitReady(t, ctx, n)
	server, err := admin.NewServer(admin.ServerOptions{Addr: "127.0.0.1:0", Backend: n.Admin()})
	if err != nil {
		t.Fatal(err)
	}
	server.Start()
	defer func() { _ = server.Stop(context.WithoutCancel(ctx)) }()
	client := &api.Client{BaseURL: server.Addr()}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	store := b.Store(ctx)
	must(store.After("count", 24*time.Hour, 3, botnode.TimerKey("a")))
	must(store.After("count", 25*time.Hour, 40, botnode.TimerKey("b")))
	must(store.After("count", 26*time.Hour, 500, botnode.TimerKey("c")))
	must(client.CancelTimer(ctx, "count", "a"))
	must(client.RunTimer(ctx, "count", "b"))
	until(t, ctx, "the function has run", func() bool {
		_, err := store.Get("counted")
		return err == nil
	})
	if v, err := store.Get("counted"); err != nil || string(v) != "40" {
		t.Errorf("counted %s, %v; want 40", v, err)
	}
	st, err := client.Status(ctx, false)
	must(err)
	if left := st.Bots[0].Timers; left.Waiting != 1 || time.Until(time.UnixMilli(left.NextMS)) < 25*time.Hour || len(left.Stuck) > 0 {
		t.Errorf("the status says %+v", left)
	}
}
