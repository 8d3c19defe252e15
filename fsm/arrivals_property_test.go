package fsm

import (
	"fmt"
	"slices"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
)

// TestStepsChangeNothing: whatever happens to a guild while it is taken in steps, the caches and what
// handlers are shown of it are in the end as if it had been taken at once.
func TestStepsChangeNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		once, steps := newTown(rulesArrivals-1), newTown(rapid.Uint64Range(rulesArrivals, KnownRules).Draw(t, "rules"))
		h := &townsfolk{t: t, c: 1}
		for range rapid.IntRange(3, 25).Draw(t, "happenings") {
			for _, c := range h.next() {
				once.do(t, c)
				steps.do(t, c)
			}
			for range rapid.IntRange(0, 6).Draw(t, "steps") {
				steps.step(t)
			}
		}
		for steps.bot().Sweeping() {
			steps.step(t)
		}
		if a, b := once.shown(), steps.shown(); !slices.Equal(a, b) {
			t.Errorf("handlers are shown\n%v, in steps\n%v", a, b)
		}
		if once.bot().cache.Digest() != steps.bot().cache.Digest() {
			t.Errorf("the caches differ: %s", differing(once.bot().cache, steps.bot().cache))
		}
	})
}

// town is a guild of few members, of whom so much is told that they are taken in steps.
const town discord.Snowflake = 40

// townOf is how many members it has.
const townOf = 12

// townWhole is its GUILD_CREATE.
var townWhole = sync.OnceValue(func() Event {
	raw := fmt.Appendf(nil, `{"id":"%s","members":[`, town)
	for i := range townOf {
		raw = fmt.Appendf(raw, `{"user":{"id":"%d"},"nick":"%0100000d"},`, i+1, i)
	}
	raw = append(raw[:len(raw)-1], "]}"...)
	return Event{Type: discord.EventGuildCreate, Guild: town, Lane: town, Raw: raw, Slices: cache.Slice(raw).Slices}
})

// townsHandlers want all that happens there.
var townsHandlers = []Interest{
	{Type: "GUILD_CREATE", Handlers: []string{"h"}}, {Type: "GUILD_DELETE", Handlers: []string{"h"}},
	{Type: "GUILD_MEMBER_UPDATE", Handlers: []string{"h"}}, {Type: "GUILD_MEMBER_REMOVE", Handlers: []string{"h"}},
}

// towns is a machine with a bot that has one guild.
type towns struct {
	*Machine
	index uint64
}

func newTown(rules uint64) *towns {
	m := &towns{Machine: NewMachine()}
	for _, c := range []Command{
		&Rules{N: rules}, &Up{Node: joe}, &Configure{Bot: testBot, Config: []byte(`{"caches":{"presences":{"mode":"on"}}}`)}, &Layout{Bot: testBot, Total: 1},
		&Interests{Bot: testBot, List: townsHandlers}, &Grant{Bot: testBot, Shard: ShardKey{Layout: 1}, To: joe},
		&Ready{Bot: testBot, Shard: ShardKey{Layout: 1}, Epoch: 1, SID: "s0", S: 1, Raw: []byte(`{"guilds":[]}`)},
	} {
		m.Apply(m.index+1, EncodeBatch([][]byte{Encode(1, c)}))
		m.index++
	}
	return m
}

func (m *towns) bot() *Bot { return m.state.bots[testBot] }

func (m *towns) do(t *rapid.T, c Command) {
	m.index++
	if r := m.Apply(m.index, EncodeBatch([][]byte{Encode(1, c)})).([]Result)[0]; r.Code != OK {
		t.Fatalf("%T: %+v", c, r)
	}
}

func (m *towns) step(t *rapid.T) {
	if b := m.bot(); b.Sweeping() {
		m.do(t, &Sweep{Bot: testBot, Step: b.Sweeps, Most: townOf / 2})
	}
}

// shown lists the events that handlers get, in order.
func (m *towns) shown() (all []string) {
	for e := range m.bot().PendingEntries() {
		all = append(all, fmt.Sprint(e.SID, " ", e.S, " ", e.Type))
	}
	return all
}

// townsfolk draws what Discord tells of the guild.
type townsfolk struct {
	t       *rapid.T
	in      bool
	session uint64
	c       int64
	told    int
}

func (h *townsfolk) next() []Command {
	all := []string{"come", "session"}
	if h.in {
		all = append(all, "leave", "outage", "update", "remove", "click", "online", "chunk", "few")
	}
	what := rapid.SampledFrom(all).Draw(h.t, "what")
	h.told++
	who := rapid.IntRange(townOf-1, townOf+2).Draw(h.t, "who")
	member := fmt.Sprintf(`"user":{"id":"%d","username":"u%d"},"nick":"%d"`, who, h.told, h.told)
	switch what {
	case "come":
		h.in = true
		return h.events(townWhole())
	case "few":
		return h.events(about("GUILD_CREATE", 0, town, `,"members":[{`+member+`}]`))
	case "leave":
		h.in = false
		return h.events(about("GUILD_DELETE", 0, town, ""))
	case "outage":
		return h.events(about("GUILD_DELETE", 0, town, `,"unavailable":true`))
	case "update":
		return h.events(in("GUILD_MEMBER_UPDATE", member))
	case "remove":
		return h.events(in("GUILD_MEMBER_REMOVE", member))
	case "click":
		return h.events(in(discord.EventInteractionCreate, `"member":{`+member+`}`))
	case "online":
		return h.events(in("PRESENCE_UPDATE", `"status":"online",`+member))
	case "chunk":
		return h.events(in("GUILD_MEMBERS_CHUNK", fmt.Sprintf(`"members":[{%s}],"chunk_index":0,"chunk_count":1,"nonce":"%s-%d"`, member, cache.VerifyNonce, h.told)))
	}
	return h.anew()
}

// in is an event of the guild.
func in(typ, more string) Event {
	return Event{Type: typ, Guild: town, Lane: town, Raw: fmt.Appendf(nil, `{"guild_id":"%s",%s}`, town, more)}
}

func (h *townsfolk) events(e Event) []Command {
	h.c++
	e.S = h.c
	return []Command{&Events{Bot: testBot, Shard: ShardKey{Layout: 1}, Epoch: 1, SID: fmt.Sprint("s", h.session), Prev: h.c - 1, Evs: []Event{e}}}
}

// anew begins another session, which brings the guild if the bot is still in it and Discord can
// serve it.
func (h *townsfolk) anew() []Command {
	lost := &Lost{Bot: testBot, Shard: ShardKey{Layout: 1}, Epoch: 1, SID: fmt.Sprint("s", h.session)}
	h.session++
	h.c = 1
	ready := &Ready{Bot: testBot, Shard: ShardKey{Layout: 1}, Epoch: 1, SID: fmt.Sprint("s", h.session), S: 1, After: h.session, Raw: []byte(`{"guilds":[]}`)}
	if h.in = rapid.Bool().Draw(h.t, "still there"); !h.in {
		return []Command{lost, ready}
	}
	ready.Raw = []byte(`{"guilds":[{"id":"40","unavailable":true}]}`)
	if rapid.Bool().Draw(h.t, "outage") {
		return []Command{lost, ready}
	}
	return append([]Command{lost, ready}, h.events(townWhole())...)
}

// differing says of a few objects how they differ.
func differing(a, b *cache.Cache) (out string) {
	x, inA := a.Home(town)
	y, inB := b.Home(town)
	out = fmt.Sprintf("unavailable %v %v, there %v %v", x, y, inA, inB)
	for _, id := range []discord.Snowflake{townOf - 1, townOf, townOf + 1, townOf + 2} {
		m, _ := a.MemberWithUser(town, id)
		n, _ := b.MemberWithUser(town, id)
		if string(m) != string(n) || a.Unverified(town, id) != b.Unverified(town, id) {
			out += fmt.Sprintf("\n%d: %.60s %v, in steps %.60s %v", id, m, a.Unverified(town, id), n, b.Unverified(town, id))
		}
	}
	return out
}
