package sim_test

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/botnode/botnode/discord/sim"
)

type countedGuild struct {
	ID      sim.ID `json:"id"`
	Members int    `json:"approximate_member_count"`
}

func ownGuilds(t *testing.T, srv *server, query string) (list []countedGuild) {
	t.Helper()
	srv.must(json.Unmarshal(call(t, srv, "GET", "/users/@me/guilds?"+query, nil).raw, &list))
	return list
}

// The ids of varied guilds are not in the order of their creation.
func TestOwnGuildsArePagedByIDAndCounted(t *testing.T) {
	onServer(t, free(sim.Options{Guilds: 250, Members: 5, Varied: true}), func(t *testing.T, srv *server) {
		ids := slices.Sorted(slices.Values(srv.GuildIDs()))
		srv.must(srv.JoinAs(ids[0], sim.OwnerID))
		var all []countedGuild
		for _, id := range ids {
			truth, _ := srv.Truth(id)
			all = append(all, countedGuild{id, truth.MemberCount})
		}
		for query, page := range map[string][]countedGuild{
			"with_counts=true&limit=1000":                         all[:200],
			"with_counts=true&after=" + ids[199].String():         all[200:],
			"with_counts=true&limit=3&before=" + ids[10].String(): all[7:10],
			"limit=1": {{ID: ids[0]}},
		} {
			if got := ownGuilds(t, srv, query); !slices.Equal(got, page) {
				t.Errorf("%s: %v, want %v", query, got, page)
			}
		}
		var one countedGuild
		srv.must(json.Unmarshal(call(t, srv, "GET", "/guilds/"+ids[0].String()+"?with_counts=true", nil).raw, &one))
		want(t, "one guild", one, all[0])
	})
}
