package sim_test

import (
	"errors"
	"fmt"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

// callback answers an interaction that the ledger knows.
func callback(srv *server, r sim.InteractionRecord, body string) *httptest.ResponseRecorder {
	return direct(srv, "POST", fmt.Sprintf("/interactions/%v/aW50ZXJhY3Rpb246%v/callback", r.ID, r.ID), body)
}

// TestInteractionLoad has three users run a command in one guild, and answers the
// interactions after 0 s, 1 s, 2 s and so on, but the last not at all.
func TestInteractionLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		srv := offline(t, sim.Options{Latency: -1, Guilds: 3})
		guild := srv.GuildIDs()[1]
		load := sim.Load{Kind: "interaction", Rate: 1000, N: 6, Users: 3, Interact: &sim.Interact{Guild: guild, Name: "hello"}}
		srv.must(srv.RunLoad(t.Context(), load))
		users := map[sim.ID]int{}
		list := srv.Ledger().Interactions()
		for i, r := range list {
			want(t, "guild", r.Guild, guild)
			want(t, "name", r.Name, "hello")
			users[r.User]++
			if i < 5 {
				time.Sleep(time.Until(r.At.Add(time.Duration(i) * time.Second)))
				want(t, "status", callback(srv, r, `{"type":5}`).Code, map[bool]int{true: 204, false: 404}[i <= 3])
			}
		}
		want(t, "users", len(users), 3)
		s := srv.Ledger().Summary().Interactions
		want(t, "sent", s.Sent, 6)
		want(t, "acked", s.Acked, 4)
		want(t, "in 3 s", s.In3s, 4)
		want(t, "late", s.Late, 1)
		want(t, "unanswered", s.Unanswered, 1)
		want(t, "sent since then", srv.Ledger().SummarySince(time.Now()).Interactions.Sent, 0)
		want(t, "p50", s.P50MS, 2000)
		want(t, "p99", s.P99MS, 4000)
		want(t, "last", s.MaxMS, 4000)
	})
}

func TestClicksAsLoad(t *testing.T) {
	onServer(t, free(sim.Options{}), func(t *testing.T, srv *server) {
		c := login(t, srv, all).guilds(2)
		click := &sim.Interact{Type: 3, Data: m{"custom_id": "vote", "component_type": 2}}
		srv.must(srv.RunLoad(within(t), sim.Load{Kind: "interaction", Rate: 1000, N: 4, Interact: click}))
		guilds := map[sim.ID]int{}
		for _, r := range srv.Ledger().Interactions() {
			guilds[r.Guild]++
			mustHave(t, string(c.event("INTERACTION_CREATE").D), `"custom_id":"vote"`)
		}
		want(t, "guilds", len(guilds), 2)
	})
}

func TestImpossibleInteractionLoad(t *testing.T) {
	onServer(t, sim.Options{}, func(t *testing.T, srv *server) {
		for _, in := range []sim.Interact{{}, {Name: "x", Guild: 7}, {Name: "x", Channel: 7}, {Name: "x", User: 7}} {
			if err := srv.RunLoad(within(t),
				sim.Load{Kind: "interaction", Rate: 1, N: 1, Interact: &in}); !errors.Is(err, sim.ErrLoad) {
				t.Errorf("%+v: %v", in, err)
			}
		}
	})
}
