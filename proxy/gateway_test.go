package proxy

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

const bedIntents = discord.IntentGuilds | discord.IntentGuildMessages | discord.IntentMessageContent

func TestReadyAndGuilds(t *testing.T) {
	t.Parallel()
	for _, compress := range []string{"none", "zlib-stream", "zstd-stream"} {
		simtest.Sub(t, compress, func(t *testing.T) {
			b := newBed(t, bedOptions{guilds: 5, members: 3})
			c := b.nodes[0].connect("v=10&encoding=json&compress=" + compress)
			if compress != "none" {
				c.inflated(compress)
			}
			c.wantOp(discord.OpHello)
			c.beat()
			c.identify(bedIntents|discord.IntentGuildMembers, `,"shard":[1,2]`)
			r := c.isReady()
			if r.V != 10 || r.User.ID != "99" || r.Application.Flags != 5 || fmt.Sprint(r.Shard) != "[1 2]" || len(r.Guilds) != 2 ||
				!r.Guilds[0].Unavailable || r.URL != "ws://"+b.nodes[0].server.Addr().String() || c.seq != 1 {
				t.Errorf("READY under %d: %+v", c.seq, r)
			}
			for i, id := range []int{1, 3} {
				m := c.event(discord.EventGuildCreate)
				var g struct {
					ID       string            `json:"id"`
					Channels []json.RawMessage `json:"channels"`
					Members  []struct {
						User struct{ Username string }
					} `json:"members"`
				}
				if err := json.Unmarshal(m.D, &g); err != nil {
					t.Fatal(err)
				}
				if g.ID != guildID(id).String() || len(g.Channels) != 1 || len(g.Members) != 4 || g.Members[1].User.Username != "user0" {
					t.Errorf("guild %d: %s", i, m.D)
				}
			}
			before := c.seq
			b.say(guildID(0), "for shard 0")
			b.say(guildID(3), "for shard 1 "+compress)
			if m := c.event(discord.EventMessageCreate); m.content() != "for shard 1 "+compress || *m.S != before+1 {
				t.Errorf("%d after %d: %s", *m.S, before, m.D)
			}
			if err := c.ws.WriteControl(websocket.CloseMessage, websocket.FormatCloseMessage(1000, ""), deadline()); err != nil {
				t.Fatal(err)
			}
			wait.Until(t, "the session's end", func() bool { return len(b.nodes[0].sessions()) == 0 })
		})
	}
}

func TestNothingButReadyWithoutIntents(t *testing.T) {
	onBed(t, bedOptions{guilds: 2}, func(t *testing.T, b *bed) {
		c := b.nodes[0].dial("")
		if r := c.begun(0, ""); len(r.Guilds) != 2 || r.Shard != nil || c.seq != 1 {
			t.Errorf("READY under %d: %+v", c.seq, r)
		}
		b.say(guildID(0), "no")
		b.emit(discord.EventInteractionCreate, guildID(1), []byte(`{"id":"1"}`))
		c.event(discord.EventInteractionCreate)
	})
}

// Any node goes on with a session, even one that has not heard of it yet.
func TestResumeOnAnotherNode(t *testing.T) {
	onBed(t, bedOptions{nodes: 2, guilds: 1}, func(t *testing.T, b *bed) {
		first, second := b.nodes[0], b.nodes[1]
		second.setLag(true)
		c := first.dial("v=9")
		if r := c.begun(bedIntents, ""); r.V != 9 {
			t.Errorf("v %d", r.V)
		}
		b.say(guildID(0), "one")
		c.event(discord.EventMessageCreate)
		c.drop()
		b.say(guildID(0), "two")
		b.say(guildID(0), "three")
		d := second.resumed(c.sid, c.seq)
		equal(t, "replayed", d.replayed(), []string{"two", "three"})
		if d.seq != c.seq+2 { // RESUMED repeats the last number
			t.Errorf("RESUMED under %d after %d", d.seq, c.seq)
		}
		second.setLag(false)
		b.say(guildID(0), "four")
		d.wantText("four")
		// And back again while the first connection is still there: it is replaced.
		e := first.resumed(c.sid, d.seq)
		equal(t, "replayed", e.replayed(), nil)
		d.wantClose(4000, "")
	})
}

func TestRefusals(t *testing.T) {
	t.Parallel()
	o := bedOptions{guilds: 1, intents: discord.IntentGuilds | discord.IntentGuildMessages}
	identify := func(d string) string { return `{"op":2,"d":` + d + `}` }
	for name, tc := range map[string]struct {
		send []string
		want discord.CloseCode
		says string
	}{
		"a wrong token":      {[]string{identify(`{"token":"x.y.z","intents":0}`)}, 4004, "not a client key"},
		"no token":           {[]string{identify(`{"intents":0}`)}, 4004, ""},
		"a shard above":      {[]string{identify(`{"token":"%KEY%","intents":0,"shard":[2,2]}`)}, 4010, ""},
		"a shard of three":   {[]string{identify(`{"token":"%KEY%","intents":0,"shard":[0,1,2]}`)}, 4010, ""},
		"no intents":         {[]string{identify(`{"token":"%KEY%"}`)}, 4013, ""},
		"an intent too many": {[]string{identify(`{"token":"%KEY%","intents":128}`)}, 4013, "guild_voice_states"},
		"a privileged intent": {[]string{identify(`{"token":"%KEY%","intents":33282}`)}, 4014,
			"guild_members,message_content"},
		"shapeless":         {[]string{identify(`[]`)}, 4002, ""},
		"no JSON":           {[]string{`{"op":2,`}, 4002, ""},
		"no op":             {[]string{`{}`}, 4002, ""},
		"too long":          {[]string{`{"op":1,"d":"` + strings.Repeat("x", maxFrame) + `"}`}, 4002, ""},
		"an unknown opcode": {[]string{`{"op":99,"d":{}}`}, 4001, ""},
		"a command before":  {[]string{`{"op":8,"d":{}}`}, 4003, ""},
		"twice": {[]string{identify(`{"token":"%KEY%","intents":0}`),
			identify(`{"token":"%KEY%","intents":0}`)}, 4005, ""},
		"too often": {slices.Repeat([]string{`{"op":1,"d":null}`}, maxSends+1), 4008, ""},
		"a RESUME ahead of all": {[]string{`{"op":6,"d":{"token":"%KEY%","session_id":"%SID%","seq":100000}}`}, 4007,
			""},
		"a RESUME of another key": {[]string{`{"op":6,"d":{"token":"nobody","session_id":"%SID%","seq":1}}`}, 4004, ""},
		"a presence of no shape": {[]string{identify(`{"token":"%KEY%","intents":0}`),
			`{"op":3,"d":{"status":"gone"}}`}, 4002, "presence"},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			n := newBed(t, o).nodes[0]
			old := n.dial("")
			old.begun(0, "")
			old.drop()
			c := n.dial("v=10")
			for _, s := range tc.send {
				c.raw(strings.NewReplacer("%SID%", old.sid, "%KEY%", n.key).Replace(s))
			}
			c.wantClose(tc.want, tc.says)
		})
	}
	queries := map[string]discord.CloseCode{"v=8": 4012, "v=x": 4012, "encoding=etf": 4002, "compress=lzma": 4002}
	for query, want := range queries {
		simtest.Sub(t, query, func(t *testing.T) { newBed(t, o).nodes[0].connect(query).wantClose(want, "") })
	}
}

// HELLO doesn't come in one piece with the answer to the upgrade, and who speaks before it
// is heard.
func TestHelloComesApart(t *testing.T) {
	onBed(t, bedOptions{guilds: 1}, func(t *testing.T, b *bed) {
		begun := time.Now()
		b.nodes[0].dial("")
		if took := time.Since(begun); took != helloPause {
			t.Errorf("HELLO came after %v", took)
		}
		begun = time.Now()
		b.nodes[0].dial("hello=now")
		if took := time.Since(begun); took != 0 {
			t.Errorf("HELLO came after %v for a client that wants it at once", took)
		}
		c := b.nodes[0].connect("")
		c.send(discord.OpHeartbeat, "null")
		if hello, ack := c.next(), c.next(); hello.Op != discord.OpHello || ack.Op != discord.OpHeartbeatACK {
			t.Errorf("%+v, %+v", hello, ack)
		}
	})
}
