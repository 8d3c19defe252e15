package author

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// hookBots are the processes of a bot that posts a message for each web hook, and for each /hook.
type hookBots struct {
	all  []*botnode.Bot
	post botnode.TimerHandle[snowflake.ID]
}

func (h *hookBots) newBot() *botnode.Bot {
	b := botnode.New()
	post := botnode.NewTimer(b, "post", func(c *botnode.Context, channel snowflake.ID) error {
		return c.SendMessage(channel, botnode.Text("pushed"))
	})
	botnode.Slash(b, "hook", "x", func(i *botnode.Interaction, o struct{ ID string }) error {
		return errors.Join(post.After(i, 0, i.Origin().Channel, botnode.TimerOnce(o.ID, time.Hour)), i.Reply("ok"))
	})
	h.all, h.post = append(h.all, b), post
	return b
}

func TestWebHookDeliveredTwiceIsPostedOnce(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var h hookBots
		tb := simbot.Start(t, h.newBot, botnodetest.Nodes(3))
		channel := tb.Channel("pushes")
		deliver := func(nodes int, option botnode.TimerOption) {
			var wg sync.WaitGroup
			for _, b := range slices.Repeat(h.all[len(h.all)-nodes:], nodes*nodes) { // enough for some to overlap
				wg.Go(func() {
					if err := h.post.After(b.Store(bounded(t)), 0, channel, option); err != nil {
						t.Error(err)
					}
				})
			}
			wg.Wait()
		}
		want := func(posts int, after string) {
			t.Helper()
			tb.Settle()
			if got := len(slices.DeleteFunc(tb.Messages(), func(m string) bool { return m != "pushed" })); got != posts {
				t.Fatalf("%d posts after %s, want %d", got, after, posts)
			}
		}
		first := botnode.TimerOnce("a", time.Hour)
		deliver(3, first)
		want(1, "a delivery to all nodes at once")
		tb.Restart(tb.KillLeader())
		tb.Advance(59 * time.Minute)
		deliver(1, first)
		want(1, "a late duplicate")
		for _, id := range []string{"a", "b", "b"} {
			tb.Command("hook", map[string]any{"id": id}).Expect("ok")
		}
		want(2, "handlers with one new id")
		tb.Advance(2 * time.Minute)
		deliver(1, first)
		want(3, "the window")
		for n := range 2 {
			deliver(1, botnode.TimerKey("a"))
			want(4+n, "TimerKey")
		}
	})
}

// TestRefusedTimerOnceLeavesNothing, so that the sender's next try isn't taken for a duplicate.
func TestRefusedTimerOnceLeavesNothing(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var h hookBots
		c := start(t, h.newBot, setup{})
		store, long := c.bot.Store(c.ctx), strings.Repeat("x", fsm.MaxKey)
		valid := botnode.TimerOnce("a", time.Hour)
		for i, option := range []botnode.TimerOption{
			botnode.TimerOnce("", time.Hour), botnode.TimerOnce("a", 60), botnode.TimerOnce(long, time.Hour),
			botnode.TimerKey(long),
		} {
			if h.post.After(store, time.Hour, 1, valid, option) == nil {
				t.Errorf("option %d is accepted", i)
			}
		}
		must(t, h.post.After(store, time.Hour, 1, valid, botnode.TimerKey("k")))
		if pending, err := h.post.Pending(store, ""); len(pending) != 1 || pending[0].Key != "k" {
			t.Errorf("pending: %v, %v", pending, err)
		}
	})
}
