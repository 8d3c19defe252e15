package shard

import (
	"sync/atomic"
	"testing"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestLargeEventGoesInFragments: it is handled once, though a fragment gets lost and another command's replaces
// those that were committed.
func TestLargeEventGoesInFragments(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const members = 8000
		handled := &recorder{seen: make(map[discord.Snowflake][]string)}
		m, p, d := connectedTo(t, sim.Options{Latency: -1, Presences: members}, handled, 0)
		p.do(&fsm.Interests{Bot: "default",
			List: []fsm.Interest{{Type: discord.EventGuildCreate, Handlers: []string{"h"}}}})
		var sent atomic.Int32
		p.losing(func(c fsm.Command) bool { return fsm.KindOf(c) == fsm.KindOf(new(fsm.Fragment)) && sent.Add(1) == 2 })
		p.answering(func(c fsm.Command) {
			if fragment, ok := c.(*fsm.Fragment); ok && sent.Load() == 5 {
				fragment.At, fragment.Sum = 0, fsm.Digest{}
				p.do(fragment)
			}
		})
		guild := discord.Snowflake(d.AddGuild(members))
		wait.Until(t, "the guild is handled", func() bool { return len(handled.of(guild)) > 0 })
		awaitDone(t, p)
		if n := len(handled.of(guild)); n != 1 || sent.Load() < 10 || gapsOf(m) > 0 {
			t.Errorf("handled %d times, after %d fragments and %d gaps", n, sent.Load(), gapsOf(m))
		}
	})
}
