package proxy

import (
	"testing"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// TestResumeOverForgottenEvents: a blanked event keeps its number, also at a node whose buffer had it.
func TestResumeOverForgottenEvents(t *testing.T) {
	onBed(t, bedOptions{nodes: 1, guilds: 2}, func(t *testing.T, b *bed) {
		n := b.nodes[0]
		c, stays := n.identified(), n.identified()
		from := c.seq
		c.drop()
		b.say(guildID(0), "erased")
		stays.event(discord.EventMessageCreate)

		b.must(&fsm.Erase{N: 1, Subject: fsm.Subject{Guild: guildID(0)}})
		b.commit(n, func(s *fsm.State) fsm.Command {
			bot := s.Bot(s.BotNames()[0])
			return &fsm.Sweep{Bot: bot.Name, Step: bot.Sweeps, Most: 1000}
		})
		b.say(guildID(1), "kept")
		stays.event(discord.EventMessageCreate)

		d := n.resumed(c.sid, from)
		if m := d.event(eventForgotten); string(m.D) != "{}" || d.seq != from+1 {
			t.Errorf("number %d after %d: %s", d.seq, from, m.D)
		}
		equal(t, "after it", d.replayed(), []string{"kept"})
	})
}
