package status

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
)

// TestShardsThatBegin: a shard that has reached Discord and waits for its turn isn't a matter for the
// log, and one that doesn't get there is.
func TestShardsThatBegin(t *testing.T) {
	for _, tt := range []struct {
		report ShardReport
		hint   string
	}{
		{ShardReport{Phase: "hello"}, "wait with "},
		{ShardReport{Phase: "hello", NextTryMS: 4000}, "wait with "},
		{ShardReport{Phase: "identifying"}, "wait with "},
		{ShardReport{Phase: "hello", NextTryMS: 60_000}, "identify_paused"},
		{ShardReport{Phase: "idle", NextTryMS: 3000}, "gateway_unreachable"},
	} {
		tt.report.Bot, tt.report.Layout = "b", 2
		f := finder{Facts: Facts{
			Status:  &api.Status{Shards: []api.Shard{{Bot: "b", ID: 0, Total: 2, Owner: "joe", State: "connecting"}, {Bot: "b", ID: 1, Total: 2, Owner: "joe", State: "ready"}}},
			Reports: map[string]Report{"joe": {Shards: []ShardReport{tt.report}}},
		}}
		f.shards(&api.Bot{Name: "b", Layout: 2, ShardsByState: map[string]int{"connecting": 1, "ready": 1}})
		if len(f.out) != 1 || f.out[0].Code != "shards_not_ready" || !strings.Contains(f.out[0].Hint, tt.hint) {
			t.Errorf("%+v: %+v", tt.report, f.out)
		}
	}
}

// TestHealthOfARefusedBot: where Discord refuses the only bot, nobody gets an answer.
func TestHealthOfARefusedBot(t *testing.T) {
	well := api.Bot{Name: "a", ShardsByState: map[string]int{"ready": 1}}
	refused := api.Bot{Name: "b", Fatal: "4014 disallowed intents", ShardsByState: map[string]int{"refused": 1}}
	begins := api.Bot{Name: "c", ShardsByState: map[string]int{"connecting": 1}}
	for _, tt := range []struct {
		bots []api.Bot
		want string
	}{
		{[]api.Bot{well}, "ok"}, {[]api.Bot{refused}, "down"}, {[]api.Bot{well, refused}, "degraded"}, {[]api.Bot{begins}, "degraded"},
	} {
		st := &api.Status{Leader: &api.LeaderID{ID: "joe"}, Bots: tt.bots}
		if len(tt.bots) > 1 || tt.want != "ok" {
			st.Problems = []api.Problem{{Code: "bot_refused"}}
		}
		if got := Health(st); got != tt.want {
			t.Errorf("%+v: %s, want %s", tt.bots, got, tt.want)
		}
	}
}
