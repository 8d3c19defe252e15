package proxy

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// TestAFullKeyRefusesTheNewClient: where a key has as many sessions as it may and all are
// in use, the new client is told so, and those that there are go on.
func TestAFullKeyRefusesTheNewClient(t *testing.T) {
	t.Parallel()
	b := newBed(t, bedOptions{guilds: 1})
	c := b.nodes[0].dial("")
	c.begun(bedIntents, "")
	for i := range fsm.MaxKeySessions - 1 {
		b.must(&fsm.OpenClient{Bot: bedBot, Session: fsm.ClientSession{
			SID: fmt.Sprint(i), Key: "web", Shards: 1, Node: b.nodes[0].self, Conn: 1, Until: time.Now().Add(sessionLife).UnixMilli(),
		}})
	}
	late := b.nodes[0].dial("")
	late.identify(bedIntents, "")
	if m := late.next(); m.Op != discord.OpReconnect {
		t.Errorf("the new client: %+v", m)
	}
	if code, reason := late.closed(); code != 4000 || !strings.Contains(reason, "2500 active sessions") {
		t.Errorf("the new client is closed with %d %s", code, reason)
	}
	b.say(guildID(0), "still here")
	c.event(discord.EventMessageCreate)
}
