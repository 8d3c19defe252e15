package sim_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

func inRange(t *testing.T, what string, got, least, most int) {
	t.Helper()
	if got < least || got > most {
		t.Errorf("%s: %d, want %d to %d", what, got, least, most)
	}
}

func mustDecode(t *testing.T, data []byte, into any) {
	t.Helper()
	if err := json.Unmarshal(data, into); err != nil {
		t.Fatalf("%v in %s", err, data)
	}
}

// The benchmarks say what their world is like. This holds them to it.
func TestVariedGuilds(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const guilds = 300
		srv := start(t, sim.Options{Varied: true, Guilds: guilds, Members: 100})
		c := login(t, srv, all, 0, 1)
		var sizes []int
		listed, members := 0, 0
		seen, years := map[string]bool{}, map[int]bool{}
		once := func(values ...string) {
			for _, v := range values {
				if v != "" && seen[v] {
					t.Fatalf("%q repeats", v)
				}
				seen[v] = true
			}
		}
		for range guilds {
			var g struct {
				ID                      string
				Count                   int `json:"member_count"`
				Channels, Roles, Emojis []struct{ ID string }
				Members                 []struct {
					User struct{ ID, Username, Avatar string }
				}
			}
			mustDecode(t, c.event("GUILD_CREATE").D, &g)
			inRange(t, "channels", len(g.Channels), 5, 50)
			inRange(t, "roles", len(g.Roles), 3, 38)
			inRange(t, "emojis", len(g.Emojis), 0, 40)
			for _, object := range slices.Concat(g.Channels, g.Roles, g.Emojis) {
				once(object.ID)
			}
			for _, m := range g.Members[1:] { // the first is the bot
				once(m.User.ID, m.User.Username, m.User.Avatar)
				years[int(sim.ParseID(m.User.ID)>>22/(365*24*3600*1000))] = true
			}
			sizes, members, listed = append(sizes, g.Count), members+g.Count, listed+len(g.Members)
		}
		slices.Sort(sizes)
		inRange(t, "the mean of members", members/guilds, 80, 120)
		inRange(t, "their median", sizes[guilds/2], 40, 60)
		inRange(t, "the largest guild", sizes[guilds-1], 700, 10_000)
		inRange(t, "percent of the members that come with their guild", 100*listed/members, 89, 93)
		inRange(t, "years of the users' ids", len(years), 10, 10)
	})
}

// blended sends events of a blend, and returns them by type.
func blended(t *testing.T, load sim.Load) (*server, map[string][]json.RawMessage) {
	t.Helper()
	srv := start(t, sim.Options{Varied: true, Guilds: 20})
	c := login(t, srv, all, 0, 1).guilds(20)
	load.Kind, load.Rate = "blend", 1e6
	srv.must(srv.RunLoad(t.Context(), load))
	events := map[string][]json.RawMessage{}
	for range load.N {
		f := c.next()
		events[f.T] = append(events[f.T], f.D)
	}
	return srv, events
}

func TestBlend(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		srv, events := blended(t, sim.Load{N: 2000})
		for kind, want := range map[string]int{
			"MESSAGE_CREATE": 900, "TYPING_START": 500, "MESSAGE_UPDATE": 200, "MESSAGE_REACTION_ADD": 200,
			"MESSAGE_DELETE": 100, "GUILD_MEMBER_UPDATE": 100,
		} {
			// Before the first message there is none to edit, and one is sent instead.
			inRange(t, kind, len(events[kind]), want-3, want+3)
		}
		size, pings, sent := 0, 0, map[sim.ID]bool{}
		var m struct {
			ID      sim.ID
			Content string
		}
		for _, data := range events["MESSAGE_CREATE"] {
			mustDecode(t, data, &m)
			size += len(data)
			sent[m.ID] = true
			if strings.HasPrefix(m.Content, "!ping ") {
				pings++
			}
		}
		inRange(t, "the mean bytes of a message", size/len(sent), 1100, 1500)
		inRange(t, "pings", pings, 9, 9)
		inRange(t, "pings in the ledger", srv.Ledger().Summary().Sent, pings, pings)
		for _, data := range slices.Concat(events["MESSAGE_UPDATE"], events["MESSAGE_DELETE"]) {
			if mustDecode(t, data, &m); !sent[m.ID] {
				t.Fatalf("message %v was changed, but never sent", m.ID)
			}
		}
	})
}

func TestBlendWithPresences(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		srv, events := blended(t, sim.Load{N: 1000, Presences: 90})
		inRange(t, "presences", len(events["PRESENCE_UPDATE"]), 870, 930)
		inRange(t, "messages", len(events["MESSAGE_CREATE"]), 30, 60)
		if err := srv.RunLoad(t.Context(), sim.Load{Kind: "blend", Rate: 1, Presences: 101}); err == nil {
			t.Error("101 of a hundred events are presences")
		}
	})
}
