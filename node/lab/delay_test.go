package lab

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/metrics"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
)

// reads counts the events that the nodes have read from Discord.
type reads struct {
	node.Metrics
	n atomic.Uint64
}

func (r *reads) EventsRead(_ string, n uint64) { r.n.Add(n) }

func (r *reads) options() Options {
	r.Metrics = metrics.NewMeter()
	return Options{Tune: func(_ string, o *node.Options) { o.Metrics = r }}
}

// types has a new member type, which nobody wants to hear of, and returns when the shard's owner has read that.
func (r *reads) types(t *testing.T, l *Lab, user int) (guild sim.ID) {
	t.Helper()
	before := r.n.Load()
	guild = l.Discord().GuildIDs()[0]
	_, err := l.Emit(discord.EventTypingStart, map[string]any{
		"guild_id": guild, "channel_id": l.Discord().TextChannels(guild)[0], "user_id": fmt.Sprint(user),
		"member": map[string]any{"roles": []string{}, "user": map[string]any{"id": fmt.Sprint(user)}},
	})
	must(t, err)
	wait.Until(t, "the event is read", func() bool { return r.n.Load() != before })
	return guild
}

func TestLinearizableReadGetsWhatWaits(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var r reads
		l, ctx := start(t, r.options(), 3)
		host := l.Net().Host()
		web := simtest.Client(t, host)
		for i, id := range l.Nodes() {
			ln := simtest.Listen(t, host)
			api, err := admin.NewServer(admin.ServerOptions{Listener: ln, Backend: l.Node(id).Admin()})
			must(t, err)
			api.Start()
			defer func() { must(t, api.Stop(ctx)) }()
			r.types(t, l, 700+i)
			res, err := web.Get(fmt.Sprintf("http://%s/v1/cache/users/%d?consistency=linearizable", api.Addr(), 700+i))
			must(t, err)
			must(t, res.Body.Close())
			if res.StatusCode != http.StatusOK {
				t.Errorf("%s: %s", id, res.Status)
			}
		}
	})
}

func TestDeathWhileEventsWait(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var r reads
		l, ctx := start(t, r.options(), 3)
		owner, _ := l.Owner(0)
		guild := r.types(t, l, 700)
		l.Kill(owner)
		must(t, l.WaitSettled(ctx))
		_ = l.View(func(b *fsm.Bot) {
			if _, ok := b.Cache().Member(discord.Snowflake(guild), 700); !ok {
				t.Error("the member who has typed isn't cached")
			}
		})
		if got := say(t, ctx, l, "later"); !strings.Contains(got, "later") {
			t.Errorf("the next message is %q", got)
		}
	})
}
