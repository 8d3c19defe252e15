package fsm

import (
	"testing"

	"github.com/botnode/botnode/discord"
)

func TestWhoWantsAPresence(t *testing.T) {
	configure := func(config string) Command { return &Configure{Bot: testBot, Rev: 1, Config: []byte(config)} }
	follow := &Interests{Bot: testBot, Rev: 1, List: []Interest{{Type: discord.EventPresenceUpdate}}}
	for name, tt := range map[string]struct {
		change         func(*bench)
		ignored, blank bool
	}{
		"nobody":     {func(*bench) {}, true, true},
		"the cache":  {func(b *bench) { b.must(configure(`{"caches":{"presences":{"mode":"on"}}}`)) }, true, false},
		"a follower": {func(b *bench) { b.must(follow) }, false, false},
		"a client":   {func(b *bench) { b.bot().clients.intents = discord.IntentsAll }, false, false},
		"a consumer": {func(b *bench) { b.bot().consumers.checkpoints = []checkpoint{{}} }, false, false},
		"old rules":  {func(b *bench) { b.state.Rules = RulesEventDelay - 1 }, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			b := setup(t)
			b.must(&Rules{N: KnownRules})
			tt.change(b)
			a := b.state.Audience(b.bot(), b.shard(shard0))
			e := Event{S: 2, Type: discord.EventPresenceUpdate, Raw: []byte(`{"user":{"id":"1"}}`)}
			if ignored, blank := a.Ignores(&e), a.Blank(&e).Raw == nil; ignored != tt.ignored || blank != tt.blank {
				t.Errorf("ignored %t, blank %t", ignored, blank)
			}
		})
	}
}

// Somebody may begin to want presences while a batch is on its way.
func TestBlankPresenceOnlyCounts(t *testing.T) {
	b := setup(t)
	b.must(&Rules{N: KnownRules})
	b.must(&Interests{Bot: testBot, Rev: 1, List: []Interest{{Type: discord.EventPresenceUpdate}}})
	last := b.bot().LastPos
	b.must(events(1, 1, Event{S: 2, Type: discord.EventPresenceUpdate, Guild: 40}))
	if c := b.shard(shard0).C; c != 2 || b.bot().LastPos != last {
		t.Errorf("c is %d, and the journal has grown by %d", c, b.bot().LastPos-last)
	}
}
