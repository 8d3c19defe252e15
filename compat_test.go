package botnode

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
)

// TestTimersOfAnotherVersion: the status tells when the new version starts, and none of them runs with zeros.
func TestTimersOfAnotherVersion(t *testing.T) {
	t.Parallel()
	type before struct{ Coins int }
	type after struct{ Amount int }
	first, second := New(), New()
	OnTimer(first, "pay", func(*Context, before) error { return nil })
	OnTimer(second, "pay", func(_ *Context, v after) error {
		t.Errorf("it runs with %+v", v)
		return nil
	})
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	bot := first
	l, err := lab.New(lab.Options{
		Discord: sim.Options{Latency: -1},
		Program: func(string) node.Program { return Program(bot).Program },
		Fatal:   func(id string, err error) { t.Errorf("%s: %v", id, err) },
	})
	must(err)
	t.Cleanup(func() { must(l.Close()) })
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	must(l.Add(ctx, "joe"))
	must(l.WaitSettled(ctx))
	must(first.Store(ctx).After("pay", time.Hour, before{7}))
	for range timerPageSize {
		must(first.Store(ctx).After("pay", 24*time.Hour, before{7}))
	}

	l.Kill("joe")
	bot = second
	must(l.Restart(ctx, "joe"))
	want := fmt.Sprintf("%d timers of function pay", timerPageSize+1)
	must(pause.Until(ctx, func() bool {
		st, _ := l.Node("joe").Status(ctx) // on error it has no problems
		return slices.ContainsFunc(st.Problems, func(p api.Problem) bool {
			return p.Code == "timers_unreadable" && strings.Contains(p.Message, want) &&
				strings.Contains(p.Message, `"Coins"`)
		})
	}))
	l.Skip(2 * time.Hour)
	must(pause.Until(ctx, func() (dead bool) {
		_, _ = l.Node("joe").Bot("default", func(b *fsm.Bot) { dead = b.DeadCount() == 1 })
		return dead
	}))
}
