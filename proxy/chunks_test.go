package proxy

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/botnode/botnode/discord"
)

// A chunk never shows a member as it was before an event that was sent before it.
func TestNoChunkIsOlderThanAnEventBefore(t *testing.T) {
	onBed(t, bedOptions{guilds: 1, members: 2100}, func(t *testing.T, b *bed) {
		c := b.nodes[0].dial("")
		c.begun(memberIntents, "")
		const asked = 100 // more than the sockets hold
		for range asked {
			c.send(discord.OpRequestGuildMembers, fmt.Sprintf(`{"guild_id":"%d","query":"","limit":0}`, guildID(0)))
		}
		synctest.Wait() // the server is in the middle of the answers, and waits for the client to read
		b.emit(discord.EventGuildMemberRemove, guildID(0),
			fmt.Appendf(nil, `{"guild_id":"%d","user":{"id":"1000"}}`, guildID(0)))
		gone, stale := false, 0
		for n := 0; n < 3*asked; {
			m := c.next()
			switch m.T {
			case discord.EventGuildMemberRemove:
				gone = true
			case discord.EventGuildMembersChunk:
				n++
				if got := m.chunk(t); got.Index < 2 && len(got.Members) != chunkSize {
					t.Fatalf("chunk %d has %d members, so discord.js would stop there", got.Index, len(got.Members))
				}
				if gone && strings.Contains(string(m.D), `"1000"`) {
					stale++
				}
			}
		}
		if !gone {
			t.Error("the event waits for all chunks, so no chunk was checked")
		}
		if stale > 0 {
			t.Errorf("%d chunks bring back a member after GUILD_MEMBER_REMOVE", stale)
		}
	})
}
