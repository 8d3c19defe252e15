package botnode

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestTimersOfAnotherVersion: the status tells when the new version starts, and none of them runs with zeros.
func TestTimersOfAnotherVersion(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		type before struct{ Coins int }
		type after struct{ Amount int }
		register := func(b *Bot) { OnTimer(b, "pay", func(*Context, before) error { return nil }) }
		n := startNoted(t, func(_ *noted, b *Bot) { register(b) })
		n.must(n.bot.Store(n.ctx).After("pay", time.Hour, before{7}))
		for range timerPageSize {
			n.must(n.bot.Store(n.ctx).After("pay", 24*time.Hour, before{7}))
		}

		n.Kill("joe")
		register = func(b *Bot) {
			OnTimer(b, "pay", func(_ *Context, v after) error {
				t.Errorf("it runs with %+v", v)
				return nil
			})
		}
		n.must(n.Restart(n.ctx, "joe"))
		want := fmt.Sprintf("%d timers of function pay", timerPageSize+1)
		wait.Until(t, "the status names them", func() bool {
			st, _ := n.Node("joe").Status(n.ctx) // on error it has no problems
			return slices.ContainsFunc(st.Problems, func(p api.Problem) bool {
				return p.Code == "timers_unreadable" && strings.Contains(p.Message, want) &&
					strings.Contains(p.Message, `"Coins"`)
			})
		})
		n.Skip(2 * time.Hour)
		wait.Until(t, "the due one is given up", func() (dead bool) {
			_, _ = n.Node("joe").Bot("default", func(b *fsm.Bot) { dead = b.DeadCount() == 1 })
			return dead
		})
	})
}
