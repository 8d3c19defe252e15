package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
)

// guildBench plays the sessions of shard 1, which has had none, and has a handler for guilds and bulk deletions.
type guildBench struct{ *bench }

func newGuildBench(t *testing.T, rules uint64) guildBench {
	t.Helper()
	b := guildBench{setup(t)}
	b.must(&Rules{N: rules}, &Interests{Bot: testBot, Rev: 1, List: []Interest{
		{Type: "GUILD_CREATE", Handlers: []string{"hello"}}, {Type: "MESSAGE_DELETE_BULK", Handlers: []string{"log"}},
	}})
	return b
}

func (b guildBench) ready(guilds ...int) {
	var list []string
	for _, g := range guilds {
		list = append(list, fmt.Sprintf(`{"id":"%d","unavailable":true}`, g))
	}
	sh := b.shard(shard1)
	b.must(&Ready{
		Bot: testBot, Shard: shard1, Epoch: sh.Epoch, SID: fmt.Sprint("session", sh.Sessions), S: 1, After: sh.Sessions,
		Raw: []byte(`{"user":{"id":"9"},"guilds":[` + strings.Join(list, ",") + `]}`),
	})
}

func (b guildBench) send(name string, guild int, fields string) {
	sh, raw := b.shard(shard1), fmt.Appendf(nil, `{"id":"%d"%s}`, guild, fields)
	g := discord.Snowflake(guild)
	b.must(&Events{Bot: testBot, Shard: shard1, Epoch: sh.Epoch, SID: sh.SID, Prev: sh.C, Evs: []Event{
		{S: sh.C + 1, Type: name, Guild: g, Lane: g, Raw: raw, Slices: cache.Slice(raw).Slices},
	}})
}

// restore goes on from a snapshot, as another node would.
func (b guildBench) restore() {
	var snapshot bytes.Buffer
	capture, err := b.Capture()
	if err == nil {
		_, err = capture.WriteTo(&snapshot)
	}
	if err != nil {
		b.t.Fatal(err)
	}
	before := b.state.Digest()
	if err := b.Restore(&snapshot); err != nil || b.state.Digest() != before {
		b.t.Fatalf("the restored state differs: %v", err)
	}
}

func (b guildBench) invitations() (guilds []int) {
	for b.bot().Sweeping() {
		b.must(&Sweep{Bot: testBot, Step: b.bot().Sweeps, Most: 400})
	}
	for _, e := range b.pending() {
		if e.Join == JoinNew {
			guilds = append(guilds, int(e.Guild))
		}
	}
	return guilds
}

const (
	isAvailable = `,"unavailable":false`
	isOut       = `,"unavailable":true`
)

func TestInvitationsAreToldFromOtherGuilds(t *testing.T) {
	large := `,"members":[{"user":{"id":"7"},"nick":"` + strings.Repeat("x", 1<<20) + `"}]`
	const create, remove = "GUILD_CREATE", "GUILD_DELETE"
	for name, tc := range map[string]struct {
		play func(b guildBench) // after a first session that has listed guild 1
		want []int
	}{
		"the first session": {func(b guildBench) { b.send(create, 1, isAvailable) }, nil},
		"a second session before the first had its guilds": {func(b guildBench) {
			b.ready(1)
			b.send(create, 1, isAvailable)
		}, nil},
		"an outage": {func(b guildBench) {
			b.send(create, 1, isAvailable)
			b.send(remove, 1, isOut)
			b.send(create, 1, "")
		}, nil},
		"an invitation, then a new session": {func(b guildBench) {
			b.send(create, 2, "")
			b.restore()
			b.ready(1, 2)
			b.send(create, 2, isAvailable)
		}, []int{2}},
		"invited during an outage": {func(b guildBench) {
			b.send(create, 2, isOut)
			b.restore()
			b.send(create, 2, isAvailable)
		}, []int{2}},
		"invited while offline": {func(b guildBench) {
			b.restore()
			b.ready(1, 2)
			b.restore()
			b.ready(1, 2)
			b.send(create, 1, isAvailable)
			b.send(create, 2, isAvailable)
		}, []int{2}},
		"removed and invited again": {func(b guildBench) {
			b.send(remove, 1, "")
			b.send(create, 1, "")
		}, []int{1}},
		"removed before it arrived": {func(b guildBench) {
			b.ready(1, 2)
			b.ready(1)
		}, nil},
		"large guilds": {func(b guildBench) {
			b.send(create, 1, isAvailable+large)
			b.send(create, 2, large)
			b.restore()
			b.send(create, 2, isAvailable+large)
			b.send(remove, 1, "")
			b.send(create, 1, "")
		}, []int{1, 2}},
		"a session from elsewhere, without its guilds": {func(b guildBench) {
			b.must(&Disconnect{Bot: testBot, Shard: shard1, Epoch: 1})
			b.must(&Connect{Bot: testBot, Shard: shard1, Epoch: 2, To: joe, SID: "imported", C: 5})
			b.send(create, 2, isAvailable)
			b.send(create, 3, "")
			b.ready(1, 2, 3, 4)
			b.send(create, 4, isAvailable)
		}, []int{3}},
	} {
		t.Run(name, func(t *testing.T) {
			b := newGuildBench(t, KnownRules)
			b.ready(1)
			tc.play(b)
			if got := b.invitations(); !slices.Equal(got, tc.want) {
				t.Errorf("invitations: %v, want %v", got, tc.want)
			}
			if left := b.bot().invited; len(left) > 0 {
				t.Errorf("still awaited: %v", left)
			}
		})
	}
}

// TestNewShardsKnowTheirGuilds: a shard that has taken its guilds over from another needs no READY of its own.
func TestNewShardsKnowTheirGuilds(t *testing.T) {
	b := newGuildBench(t, KnownRules)
	const old, invited = 3 << 22, 7 << 22 // of shard 3 of 4
	b.ready(old)
	b.must(&Succession{Bot: testBot, Total: 4, On: true})
	for _, index := range []uint32{1, 3} {
		b.must(&Succeed{
			Bot: testBot, Shard: shard1, To: ShardKey{Layout: 4, Index: index},
			Epoch: 1, After: 1, C: 1, SID: "new", S: 1,
		})
	}
	sh := b.shard(ShardKey{Layout: 4, Index: 3})
	for _, g := range []discord.Snowflake{old, invited} {
		b.must(&Events{Bot: testBot, Shard: sh.Key, Epoch: sh.Epoch, SID: sh.SID, Prev: sh.C, Evs: []Event{
			{S: sh.C + 1, Type: "GUILD_CREATE", Guild: g, Raw: fmt.Appendf(nil, `{"id":"%d"%s}`, g, isAvailable)},
		}})
	}
	if got := b.invitations(); !slices.Equal(got, []int{invited}) {
		t.Errorf("invitations: %v, want %d", got, invited)
	}
}

// TestInvitationsAndBulkDeletionsWaitForTheirRules: until then an older node must have the same entries.
func TestInvitationsAndBulkDeletionsWaitForTheirRules(t *testing.T) {
	for rules, want := range map[uint64]string{
		6: `0 false `,
		7: `2 true [{"id":"5","channel_id":"3"},{"id":"6","channel_id":"3"}]`,
	} {
		b := newGuildBench(t, rules)
		b.must(&Configure{Bot: testBot, Rev: 1, Config: []byte(`{"caches":{"messages":{"mode":"on"}}}`)})
		b.ready()
		b.send("GUILD_CREATE", 2, "")
		b.send("MESSAGE_CREATE", 5, `,"channel_id":"3"`)
		b.send("MESSAGE_CREATE", 6, `,"channel_id":"3"`)
		b.send("MESSAGE_DELETE_BULK", 2, `,"channel_id":"3","ids":["6","4","5","6"]`)
		entries := b.pending()
		if got := fmt.Sprintf("%d %v %s", entries[0].Join, b.state.anyInvitations(), entries[1].Before); got != want {
			t.Errorf("rules %d: %s, want %s", rules, got, want)
		}
	}
}
