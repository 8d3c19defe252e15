package author

import (
	"testing"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestOperatorsRunTimers: one that is due tomorrow runs now, once, with what it was given.
func TestOperatorsRunTimers(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		b := botnode.New()
		count := botnode.NewTimer(b, "count", func(c *botnode.Context, by int64) error { return c.KV().Add("counted", by) })
		c := start(t, just(b), setup{})
		ctx, host := c.ctx, c.Net().Host()
		ln, web := simtest.Listen(t, host), simtest.Client(t, host)
		server, err := admin.NewServer(admin.ServerOptions{Listener: ln, Backend: c.Node("joe").Admin()})
		must(t, err)
		server.Start()
		defer func() { must(t, server.Stop(ctx)) }()
		client := &api.Client{BaseURL: server.Addr(), HTTP: web}
		store := b.Store(ctx)
		must(t, count.After(store, 24*time.Hour, 3, botnode.TimerKey("a")))
		must(t, count.After(store, 25*time.Hour, 40, botnode.TimerKey("b")))
		must(t, count.After(store, 26*time.Hour, 500, botnode.TimerKey("c")))
		must(t, client.CancelTimer(ctx, "count", "a"))
		must(t, client.RunTimer(ctx, "count", "b"))
		wait.Until(t, "the function has run", func() bool {
			_, err := store.Get("counted")
			return err == nil
		})
		if v, err := store.Get("counted"); err != nil || string(v) != "40" {
			t.Errorf("counted %s, %v; want 40", v, err)
		}
		st, err := client.Status(ctx, false)
		must(t, err)
		left := st.Bots[0].Timers
		if left.Waiting != 1 || time.Until(time.UnixMilli(left.NextMS)) < 25*time.Hour || len(left.Stuck) > 0 {
			t.Errorf("the status says %+v", left)
		}
	})
}
