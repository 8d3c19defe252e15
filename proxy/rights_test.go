package proxy

import (
	"testing"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// TestLostRightEndsSessions: a key that may have no sessions any more loses those
// that it has, on the node that serves them, and can't resume them anywhere. Those
// of other keys, and of one that gains or keeps the right, go on.
func TestLostRightEndsSessions(t *testing.T) {
	onBed(t, bedOptions{nodes: 2, guilds: 1}, func(t *testing.T, b *bed) {
		first, second := b.nodes[0], b.nodes[1]
		var web fsm.ClientKey
		first.View(func(s *fsm.State) { web = s.Bot(bedBot).ClientKeys()[0] })
		rights := func(r fsm.Rights) {
			t.Helper()
			web.Rights = r
			b.must(&fsm.PutClientKey{Bot: bedBot, Key: web})
		}
		c, away := first.identified(), first.identified()
		away.drop()
		key, _ := b.newKey("other", fsm.RightEvents)
		other := first.dial("")
		other.b = &bed{key: key}
		other.begun(bedIntents, "")

		rights(fsm.RightEvents | fsm.RightREST)
		rights(fsm.RightEvents)
		b.say(guildID(0), "still here")
		c.event(discord.EventMessageCreate)
		rights(fsm.RightREST)
		b.say(guildID(0), "not for the key")
		if _, err := c.read(); err == nil {
			t.Error("sent to a key without the right")
		}
		c.wantClose(4004, "")
		second.resumed(away.sid, away.seq).wantClose(4004, "")
		for range 2 {
			other.event(discord.EventMessageCreate)
		}
		if all := second.sessions(); len(all) != 1 || all[0].Key != "other" {
			t.Errorf("sessions that are left: %+v", all)
		}
		rights(fsm.RightEvents)
		second.resumed(away.sid, away.seq).wantInvalid()
	})
}
