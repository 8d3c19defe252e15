package fsm

import (
	"slices"
	"testing"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
)

// TestNewKindsWaitForTheirRules: no command of a later number of rules has an
// effect before it is in force.
func TestNewKindsWaitForTheirRules(t *testing.T) {
	for kind, cmd := range samples() {
		b := setup(t)
		was := b.state.Digest()
		res := b.do(cmd)[0]
		if rowsByKind[kind].rules > 1 && (res.Code != Refused || b.state.Digest() != was) {
			t.Errorf("%d: %v under rules 1", kind, res)
		}
		if b.state.Allows(rowsByKind[kind].blank()) != (rowsByKind[kind].rules <= 1) {
			t.Errorf("%d: Allows is wrong", kind)
		}
	}
}

// TestCacheEffectsWaitForTheirRules: nodes of an older version have the same caches until
// every node knows what a thread's event and a ban do from rules 4 on. Where the bot is
// told that members leave, a ban isn't what tells it.
func TestCacheEffectsWaitForTheirRules(t *testing.T) {
	for _, tc := range []struct {
		rules, intents             uint64
		threads, members, channels int // cached in the end
	}{
		{rules: 3, threads: 0, channels: 1, members: 1},
		{rules: 4, threads: 1, channels: 0, members: 0},
		{rules: 4, intents: uint64(discord.IntentGuildMembers), threads: 1, channels: 0, members: 1},
	} {
		b := setup(t)
		b.must(&Rules{N: tc.rules})
		b.shard(shard0).Intents = tc.intents
		event := func(s int64, name, d string) Event {
			return Event{S: s, Type: name, Guild: 40, Lane: 40, Raw: []byte(d), Slices: cache.Slice([]byte(d)).Slices}
		}
		b.must(events(1, 1,
			event(2, "GUILD_CREATE", `{"id":"40","threads":[{"id":"41","type":11}],"members":[{"user":{"id":"7"},"roles":["1"]}]}`),
			event(3, "CHANNEL_UPDATE", `{"id":"41","guild_id":"40","type":11,"name":"n"}`),
			event(4, "GUILD_BAN_ADD", `{"guild_id":"40","user":{"id":"7"}}`),
		))
		count := func(k cache.Kind) int { n, _ := b.bot().Cache().Count(k); return n }
		if threads, channels, members := count(cache.Threads), count(cache.Channels), count(cache.Members); threads != tc.threads || channels != tc.channels || members != tc.members {
			t.Errorf("%+v: %d threads, %d channels, %d members", tc, threads, channels, members)
		}
	}
}

// releasedKinds lists the kinds of command by the released rules that added them. It repeats the table on purpose.
var releasedKinds = map[uint64][]Kind{
	1: {
		1, 2, 3, 4, 5, 6, 7, 8, 10, 11, 12, 13, 14, 15, 20, 21, 22, 23, 24, 25, 26, 28, 29, 30, 31, 32, 33, 34, 35,
		40, 41, 42, 43, 50, 60, 61, 62, 63, 64, 65, 66,
	},
	2:  {70, 71, 72, 73, 74, 75, 80, 81, 83, 85},
	5:  {16, 17, 18, 44, 67},
	6:  {27},
	7:  {19, 36, 45, 46, 86, 90, 91, 92, 93, 94, 95, 96, 100, 101, 102},
	8:  {97, 98, 99, 103, 106, 110, 111, 112, 113, 114, 115, 116, 117, 118, 119},
	9:  {51, 52, 53, 56, 57, 58, 120, 121, 122, 123, 124, 125},
	10: {59, 88, 89, 104, 105, 107, 108, 109, 126},
	11: {55, 68, 69, 76, 77, 78, 79},
	12: {9, 37, 38, 130},
}

// A new command without rules, or with those of its released neighbour, would stop the older nodes during an upgrade.
func TestEachKindHasTheRulesThatAddedIt(t *testing.T) {
	for kind, row := range rowsByKind {
		blank := row.blank
		want := uint64(KnownRules)
		for rules, kinds := range releasedKinds {
			if slices.Contains(kinds, kind) {
				want = rules
			}
		}
		if got := max(rowsByKind[kind].rules, 1); got != want {
			t.Errorf("%T has rules %d in the table, want %d. A new command takes KnownRules, "+
				"and one that has been released is listed in releasedKinds", blank(), got, want)
		}
	}
}
