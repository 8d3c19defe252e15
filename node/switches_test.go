package node_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
)

// switched returns a cluster of the node joe, whose bot asks for message content.
func switched(t *testing.T, tune func(*node.Options)) (*lab.Lab, context.Context) {
	t.Helper()
	return labtest.Settled(t, lab.Options{
		Discord: sim.Options{Latency: -1, IdentifyWindow: time.Nanosecond, NoRouteLimits: true},
		Program: func(string) node.Program {
			return node.Program{Intents: discord.IntentsDefault | discord.IntentMessageContent}
		},
		Tune: func(_ string, o *node.Options) { tune(o) },
	}, "joe")
}

func TestRequiredIntentStopsTheBot(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := switched(t, func(o *node.Options) { o.RequireIntents = true })
		l.Discord().DisallowIntents(int64(discord.IntentMessageContent))
		must(t, l.Discord().Inject(sim.Fault{Kind: "close", Code: int(discord.CloseSessionTimedOut)}))
		problem(ctx, t, l.Node("joe"), "bot_refused", "message_content")
		st := labtest.Status(ctx, t, l.Node("joe"))
		if n := st.Bots[0].ShardsByState["refused"]; n != 1 {
			t.Errorf("shards: %v", st.Bots[0].ShardsByState)
		}
	})
}

func TestRoutesAreNotPausedIfToldSo(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := switched(t, func(o *node.Options) { o.NoRoutePauses = true })
		trip, api, err := l.Node("joe").REST("default")
		must(t, err)
		const n = 4 * rest.PauseAfter
		for range n {
			req, err := http.NewRequestWithContext(ctx, http.MethodGet, api+"/channels/404", nil)
			must(t, err)
			res, err := trip.RoundTrip(req)
			must(t, err)
			must(t, res.Body.Close())
		}
		sent := 0
		for _, r := range l.Discord().Ledger().Requests() {
			if strings.HasSuffix(r.Path, "/channels/404") && r.Code == 10003 {
				sent++
			}
		}
		if sent != n {
			t.Errorf("Discord has refused %d of %d requests", sent, n)
		}
	})
}
