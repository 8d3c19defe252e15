package proxy

import (
	"fmt"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// isSentAway reads op 7 and a close that leaves the session alone.
func (c *client) isSentAway() {
	c.t.Helper()
	for c.next().Op != discord.OpReconnect { // events first
	}
	if code, reason := c.closed(); code != 4000 || reason == "" {
		c.t.Errorf("%d %q", code, reason)
	}
}

// A node that may not serve sends its clients away; they go on elsewhere.
func TestClientsAreSentAway(t *testing.T) {
	onBed(t, bedOptions{nodes: 2, guilds: 1}, func(t *testing.T, b *bed) {
		c := b.nodes[0].identified()
		begun := time.Now()
		b.nodes[0].setAway("it isn't fresh")
		c.isSentAway()
		if d := time.Since(begun); d < maxUnavailable || d > maxUnavailable+2*checkEvery {
			t.Errorf("sent away after %v", d)
		}
		b.say(guildID(0), "missed")
		d := b.nodes[1].resumed(c.sid, c.seq)
		equal(t, "replayed", d.replayed(), []string{"missed"})

		// A node that is leaving doesn't wait for anything.
		begun = time.Now()
		leaving := fmt.Errorf("%w: it drains", ErrLeaving)
		b.nodes[1].away.Store(&leaving)
		d.isSentAway()
		if d := time.Since(begun); d > checkEvery {
			t.Errorf("it took %v", d)
		}
		if _, res, err := b.nodes[1].upgrade(""); err == nil {
			t.Error("it takes another client")
		} else {
			_ = res.Body.Close()
		}

		// A moment is waited for.
		b.nodes[0].setAway("")
		e := b.nodes[0].dial("")
		b.nodes[0].setAway("it isn't fresh")
		e.identify(bedIntents, "")
		e.beat()
		b.nodes[0].setAway("")
		e.isReady()
	})
}

// The end of a server sends its clients away, too.
func TestCloseSendsClientsAway(t *testing.T) {
	onBed(t, bedOptions{guilds: 1}, func(t *testing.T, b *bed) {
		c := b.nodes[0].dial("v=10")
		c.begun(bedIntents, "")
		closed := make(chan error, 1)
		s := b.nodes[0].server
		go func() { closed <- s.Close() }()
		c.isSentAway()
		if err := <-closed; err != nil {
			t.Error(err)
		}
		if n := len(b.nodes[0].sessions()); n != 1 {
			t.Errorf("%d sessions: a server that ends leaves them alone", n)
		}
	})
}

// Before the bot has had a session of its own there is nothing to begin with.
func TestWaitsForTheBotsOwnSession(t *testing.T) {
	onBed(t, bedOptions{noReady: true}, func(t *testing.T, b *bed) {
		c := b.nodes[0].dial("")
		c.identify(0, "")
		c.beat()
		b.ready(0)
		if r := c.isReady(); r.User.ID != "99" {
			t.Errorf("%+v", r)
		}
	})
}

// A session ends with its key, and with its time; the client hears of it.
func TestSessionsEnd(t *testing.T) {
	onBed(t, bedOptions{guilds: 1}, func(t *testing.T, b *bed) {
		c := b.nodes[0].identified()
		sid, seq := c.sid, c.seq
		b.must(&fsm.ExpireClients{Bot: bedBot, Now: time.Now().Add(time.Hour).UnixMilli()})
		c.wantInvalid()
		c.resume(sid, seq) // on the same connection
		c.wantInvalid()
		c.begun(bedIntents, "")
		b.say(guildID(0), "again")
		c.event(discord.EventMessageCreate)
		var key fsm.ClientKey
		b.nodes[0].View(func(s *fsm.State) { key = s.Bot(bedBot).ClientKeys()[0] })
		b.must(&fsm.DropClientKey{Bot: bedBot, Name: key.Name, Hash: key.Hash})
		c.wantClose(4004, "")
	})
}

func TestRemovedBotEndsItsClients(t *testing.T) {
	onBed(t, bedOptions{guilds: 1}, func(t *testing.T, b *bed) {
		c := b.nodes[0].identified()
		b.must(&fsm.RemoveBot{Bot: bedBot, Rev: b.rev()})
		c.wantClose(4004, "")
	})
}

// A key doesn't open another's sessions, nor does it disturb them.
func TestAnotherKeysSession(t *testing.T) {
	onBed(t, bedOptions{guilds: 1}, func(t *testing.T, b *bed) {
		c := b.nodes[0].identified()
		key, _ := b.newKey("other", fsm.RightEvents)
		rest, _ := b.newKey("rest", fsm.RightREST)
		thief := b.nodes[0].dial("")
		thief.b = &bed{key: key}
		thief.resume(c.sid, c.seq)
		thief.wantInvalid()
		b.say(guildID(0), "mine")
		c.event(discord.EventMessageCreate)
		thief.b = &bed{key: rest}
		thief.identify(0, "")
		thief.wantClose(4004, `the client key lacks the "events" right`)
	})
}
