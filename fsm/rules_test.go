package fsm

import (
	"testing"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
)

// TestNewKindsWaitForTheirRules: no command of a later number of rules has an
// effect before it is in force, and none is missing in the table.
func TestNewKindsWaitForTheirRules(t *testing.T) {
	for kind, cmd := range samples() {
		b := setup(t)
		was := b.state.Digest()
		res := b.do(cmd)[0]
		switch need := rulesOf[kind]; {
		case need > KnownRules:
			t.Errorf("%d: rules %d, and this version knows %d", kind, need, KnownRules)
		case need > 1 && (res.Code != Refused || b.state.Digest() != was):
			t.Errorf("%d: %v under rules 1", kind, res)
		case need == 0 && kind >= KindInitCA:
			t.Errorf("%d came after rules 1, and has none in the table", kind)
		}
		if b.state.Allows(kind) != (rulesOf[kind] <= 1) {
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
