package lab

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/metrics"
	"github.com/botnode/botnode/internal/testkit/testproc"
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
	if err != nil {
		t.Fatal(err)
	}
	testproc.Poll(t, "the event is read", time.Minute, time.Millisecond, func() error {
		if r.n.Load() == before {
			return fmt.Errorf("%d events", before)
		}
		return nil
	})
	return guild
}

func TestLinearizableReadGetsWhatWaits(t *testing.T) {
	var r reads
	l, ctx := start(t, r.options(), 3)
	for i, id := range l.Nodes() {
		api, err := admin.NewServer(admin.ServerOptions{Addr: "127.0.0.1:0", Backend: l.Node(id).Admin()})
		if err != nil {
			t.Fatal(err)
		}
		api.Start()
		defer func() { _ = api.Stop(ctx) }()
		// A starved node gives the owner up after a second. Without the flush every try fails.
		status := 0
		for user := 700 + 10*i; user < 703+10*i && status != http.StatusOK; user++ {
			r.types(t, l, user)
			status = get(t, fmt.Sprintf("http://%s/v1/cache/users/%d?consistency=linearizable", api.Addr(), user))
		}
		if status != http.StatusOK {
			t.Errorf("%s: status %d", id, status)
		}
	}
}

func get(t *testing.T, url string) (status int) {
	t.Helper()
	req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	req.Close = true
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	_ = res.Body.Close()
	return res.StatusCode
}

func TestDeathWhileEventsWait(t *testing.T) {
	var r reads
	l, ctx := start(t, r.options(), 3)
	owner, _ := l.Owner(0)
	guild := r.types(t, l, 700)
	l.Kill(owner)
	if err := l.WaitSettled(ctx); err != nil {
		t.Fatal(err)
	}
	_ = l.View(func(b *fsm.Bot) {
		if _, ok := b.Cache().Member(discord.Snowflake(guild), 700); !ok {
			t.Error("the member who has typed isn't cached")
		}
	})
	if got := say(t, ctx, l, "later"); !strings.Contains(got, "later") {
		t.Errorf("the next message is %q", got)
	}
}
