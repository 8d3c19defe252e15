//go:build unix

package scenario

import (
	"encoding/json"
	"net/http"
	"reflect"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
)

// mutations is how many random changes Discord makes while nodes are killed.
const mutations = 3000

// TestCachesAreTrueAfterThreeKills has Discord change guilds, channels, roles
// and members at random while the leader is killed three times, and compares
// every cached object of every node with Discord's own. Some channels are of a type that
// nobody knows, and threads change as channels do.
func TestCachesAreTrueAfterThreeKills(t *testing.T) {
	run(t, func(t *testing.T) {
		o := testcluster.Options(3)
		o.ChannelType, o.ThreadChannels = 99, true
		c := newCluster(t, o)
		c.Three("--intents", "all")
		kinds := []string{"guild", "channel", "thread", "role", "member", "join", "leave"}
		var loads []*sim.Running
		for _, kind := range kinds {
			n := mutations / len(kinds)
			loads = append(loads, c.Sim.StartLoad(sim.Load{Kind: kind, Rate: float64(n) / 12, N: n}))
		}
		for range 3 {
			id := c.Leader()
			c.Load(1500*time.Millisecond, func() { c.Kill9(id) })
			c.Restart(id)
			c.WaitReady()
		}
		for _, l := range loads {
			c.Must(l.Wait())
		}
		c.WaitRead()
		c.Intact()
		for _, id := range c.Alive() {
			for _, guild := range c.Sim.GuildIDs() {
				c.SameAsTruth(id, guild)
			}
		}
	})
}

// SameAsTruth compares a node's cache of a guild with Discord.
func (c *cluster) SameAsTruth(id string, guild sim.ID) {
	c.T.Helper()
	truth, ok := c.Sim.Truth(guild)
	if !ok {
		c.T.Fatalf("no guild %s", guild)
	}
	path := "/v1/cache/guilds/" + guild.String()
	var cached map[string]any
	c.Must(c.Request(http.MethodGet, id, path, nil, &cached))
	want := decode(c, truth.Guild)
	for key := range want { // the node may know more: what only GUILD_CREATE tells
		if !reflect.DeepEqual(cached[key], want[key]) {
			c.T.Errorf("%s: guild %s: %s is %v, want %v", id, guild, key, cached[key], want[key])
		}
	}
	for name, rows := range map[string]map[sim.ID]json.RawMessage{
		"channels": truth.Channels, "roles": truth.Roles, "members": truth.Members,
		"emojis": truth.Emojis, "threads": truth.Threads,
	} {
		c.sameRows(id, path+"/"+name, rows)
	}
}

// sameRows compares a list of the API with true objects.
func (c *cluster) sameRows(id, path string, want map[sim.ID]json.RawMessage) {
	c.T.Helper()
	var list []map[string]any
	c.Must(c.Request(http.MethodGet, id, path, nil, &list))
	got := map[string]map[string]any{}
	for _, row := range list {
		delete(row, "guild_id")
		delete(row, "last_message_id")
		key, _ := row["id"].(string)
		if user, ok := row["user"].(map[string]any); ok {
			key, _ = user["id"].(string)
		}
		got[key] = row
	}
	if len(got) != len(want) {
		c.T.Errorf("%s: %s: %d objects, want %d", id, path, len(got), len(want))
	}
	wrong := 0
	for key, raw := range want {
		w := decode(c, raw)
		delete(w, "last_message_id") // bots learn it from messages, Discord's object lags
		if !reflect.DeepEqual(got[key.String()], w) && wrong < 3 {
			wrong++
			c.T.Errorf("%s: %s: %s differs:\n  cached %v\n  true   %v", id, path, key, got[key.String()], w)
		}
	}
}

func decode(c *cluster, raw json.RawMessage) (v map[string]any) {
	c.T.Helper()
	c.Must(json.Unmarshal(raw, &v))
	return v
}
