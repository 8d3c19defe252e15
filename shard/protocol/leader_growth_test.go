package protocol

import (
	"fmt"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// TestLeaderHasABotGrow: by Discord's recommendation, or for a crowded shard; not where somebody
// has named the number, and not at the cost of the reserve.
func TestLeaderHasABotGrow(t *testing.T) {
	for name, c := range map[string]struct {
		shards      string
		recommended int
		crowded     int
		left        int
		want        uint32
		call        bool
	}{
		"enough":             {recommended: 2, crowded: 9, left: 100},
		"recommended":        {recommended: 5, crowded: 9, left: 100, want: 6},
		"crowded":            {recommended: 2, crowded: 3, left: 100, want: 4},
		"a number":           {shards: "2", recommended: 5, crowded: 1, left: 100},
		"by hand":            {shards: "manual", recommended: 5, crowded: 1, left: 100},
		"few starts":         {recommended: 5, crowded: 9, left: 10},
		"in a call":          {recommended: 5, crowded: 9, left: 100, call: true},
		"crowded, in a call": {recommended: 2, crowded: 3, left: 100, call: true, want: 4},
		"rather enough":      {recommended: 5, crowded: 9, left: 11, want: 6},
	} {
		m := fsm.NewMachine()
		index := uint64(0)
		do := func(cmds ...fsm.Command) {
			for _, c := range cmds {
				index++
				if r, _ := m.Apply(index, fsm.EncodeBatch([][]byte{fsm.Encode(1, c)})).([]fsm.Result); r[0].Code != fsm.OK {
					t.Fatalf("%s: %T: %v %s", name, c, r[0].Code, r[0].Msg)
				}
			}
		}
		do(&fsm.Init{ClusterID: "c"}, &fsm.Up{Node: nodeA}, &fsm.Configure{Bot: "default", Config: fmt.Appendf(nil, `{"shards":%q,"identify_reserve":5}`, c.shards)},
			&fsm.Layout{Bot: "default", Total: 2, To: 1}, &fsm.Budget{Bot: "default", Budget: fsm.IdentifyBudget{Remaining: c.left, Limit: 1000}})
		for k := range uint32(2) {
			key := fsm.ShardKey{Layout: 2, Index: k}
			do(&fsm.Grant{Bot: "default", Shard: key, To: nodeA}, &fsm.Ready{Bot: "default", Shard: key, Epoch: 1,
				SID: fmt.Sprint("s", k), S: 1, Raw: []byte(`{"user":{"id":"9"},"guilds":[]}`)})
		}
		var evs []fsm.Event
		for i := range int64(3) {
			g := discord.Snowflake((2*i + 2) << 22)
			evs = append(evs, fsm.Event{S: i + 2, Type: discord.EventGuildCreate, Guild: g, Lane: g, Raw: fmt.Appendf(nil, `{"id":"%s"}`, g)})
		}
		if c.call {
			raw := fmt.Appendf(nil, `{"guild_id":"%s","user_id":"9","channel_id":"8"}`, evs[0].Guild)
			evs = append(evs, fsm.Event{S: 5, Type: discord.EventVoiceStateUpdate, Guild: evs[0].Guild, Raw: raw})
		}
		do(&fsm.Events{Bot: "default", Shard: fsm.ShardKey{Layout: 2}, Epoch: 1, SID: "s0", Prev: 1, Evs: evs}, &fsm.Rules{N: fsm.KnownRules})
		l := NewLeader(DefaultTiming(), time.Hour)
		l.GrowAtGuilds = c.crowded
		l.Recommended("default", c.recommended)
		var got uint32
		m.View(func(_ uint64, s *fsm.State) {
			l.planGrowth(2*time.Hour, s, s.Bot("default"))
			for _, a := range l.out {
				if p, ok := a.(LeaderPropose); ok {
					got = p.Cmd.(*fsm.Succession).Total
				}
			}
		})
		if got != c.want {
			t.Errorf("%s: %d shards, want %d", name, got, c.want)
		}
	}
}

func TestLargeBotGrowsToAnAllowedNumber(t *testing.T) {
	for _, c := range []struct {
		layout, recommended uint32
		concurrency         int
		crowded             bool
		want                uint32
	}{
		{150, 160, 16, false, 150},
		{150, 144, 16, true, 1200},
		{150, 144, 16, false, 150},
		{150, 160, 1, false, 300},
		{160, 176, 16, false, 320},
		{72, 80, 16, false, 144},
		{100, 200, 16, false, 200},
		{3, 5, 16, false, 6},
		{40_001, 40_016, 16, false, 40_001},
	} {
		if got := grownTo(c.layout, c.recommended, c.concurrency, c.crowded); got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
	if small, large := NextLayout(3, 16), NextLayout(150, 16); small != 6 || large != 1200 {
		t.Errorf("hints name %d and %d", small, large)
	}
}
