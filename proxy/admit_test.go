package proxy

import (
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// TestAwayNodeTakesNobody: a client whose connection is accepted and ends before
// RESUMED may take its session for ended, as disgo does. So it isn't accepted.
func TestAwayNodeTakesNobody(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		n := newBed(t, bedOptions{guilds: 1}).nodes[0]
		n.setAway("it has only just started")
		ws, res, err := n.upgrade("")
		if !errors.Is(err, websocket.ErrBadHandshake) {
			t.Fatalf("%v %v", ws, err)
		}
		defer func() { _ = res.Body.Close() }()
		if res.StatusCode != http.StatusServiceUnavailable || res.Header.Get("Retry-After") == "" {
			t.Errorf("%s %v", res.Status, res.Header)
		}
		n.setAway("")
		n.identified()
	})
}

// TestAwayNodeSendsNobodyAwayWhoResumes: a node that is away for longer than its
// patience tells the clients whose sessions are under way; one that is about to
// resume waits, and resumes when the node is back.
func TestAwayNodeSendsNobodyAwayWhoResumes(t *testing.T) {
	onBed(t, bedOptions{guilds: 1}, func(t *testing.T, b *bed) {
		n := b.nodes[0]
		c, live := n.identified(), n.identified()
		c.drop()
		d := n.dial("")
		n.setAway("no leader answers")
		d.resume(c.sid, c.seq)
		for m := live.next(); m.Op != discord.OpReconnect; m = live.next() { // guilds first
		}
		n.setAway("")
		if got := d.replayed(); len(got) > 0 {
			t.Errorf("replayed %v", got)
		}
	})
}

// TestSessionVouchesForItsAddress: discord.js answers interactions without a key.
// At a node where the bot has only resumed, that is all it may ever send.
func TestSessionVouchesForItsAddress(t *testing.T) {
	onBed(t, bedOptions{guilds: 1}, func(t *testing.T, b *bed) {
		n := b.nodes[0]
		const callback = "/interactions/1/token/callback"
		if n.answered(callback) {
			t.Error("a stranger's answer is taken")
		}
		n.identified()
		if n.answered(callback) {
			t.Error("the answer of a client without the right to requests is taken")
		}
		b.key, _ = b.newKey("all", fsm.RightEvents|fsm.RightREST)
		n.identified()
		if !n.answered(callback) {
			t.Error("a client's answer is refused")
		}
	})
}

// TestAFullKeyRefusesTheNewClient: where a key has as many sessions as it may and all are
// in use, the new client is told so, and those that there are go on.
func TestAFullKeyRefusesTheNewClient(t *testing.T) {
	onBed(t, bedOptions{guilds: 1}, func(t *testing.T, b *bed) {
		c := b.nodes[0].identified()
		for i := range fsm.MaxKeySessions - 1 {
			b.must(&fsm.OpenClient{Bot: bedBot, Session: fsm.ClientSession{
				SID: fmt.Sprint(i), Key: "web", Shards: 1, Node: b.nodes[0].self, Conn: 1,
				Until: time.Now().Add(sessionLife).UnixMilli(),
			}})
		}
		late := b.nodes[0].dial("")
		late.identify(bedIntents, "")
		late.wantOp(discord.OpReconnect)
		late.wantClose(4000, "2500 active sessions")
		b.say(guildID(0), "still here")
		c.event(discord.EventMessageCreate)
	})
}
