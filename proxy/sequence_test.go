package proxy

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// kind is a kind of event, and what a client gets it by, in the words of Discord's
// documents.
type kind struct {
	event  string
	direct bool            // it is of no guild
	needs  discord.Intents // 0: it comes to all
	never  bool
	d      string
}

var kinds = []kind{
	{event: discord.EventMessageCreate, needs: discord.IntentGuildMessages},
	{event: discord.EventMessageCreate, needs: discord.IntentDirectMessages, direct: true},
	{event: discord.EventTypingStart, needs: discord.IntentGuildMessageTyping},
	{event: discord.EventInteractionCreate},
	{event: discord.EventGuildMemberUpdate, needs: discord.IntentGuildMembers, d: `,"user":{"id":"7"},"roles":[]`},
	{event: discord.EventGuildMemberUpdate, d: `,"user":{"id":"99"},"roles":[]`}, // the bot itself
	{event: discord.EventGuildMembersChunk, never: true, d: `,"nonce":"bnp-another"`},
	{event: discord.EventResumed, never: true},
}

// reader is a client with random intents and shard. It knows what it is due: the event
// with the number begun+1+i is due[i].
type reader struct {
	*client
	t       *rapid.T
	shard   int
	shards  int
	intents discord.Intents
	begun   int64
	due     []owed
}

type owed struct {
	mark int
	pos  uint64
}

func (r *reader) wants(k *kind, guild int) bool {
	if k.direct && r.shard != 0 || !k.direct && int(guildID(guild)>>22)%r.shards != r.shard {
		return false
	}
	return !k.never && (k.needs == 0 || r.intents.Has(k.needs))
}

func (r *reader) begin() {
	ready := r.client.begun(r.intents, fmt.Sprintf(`,"shard":[%d,%d]`, r.shard, r.shards))
	if r.begun = r.seq; r.intents.Has(discord.IntentGuilds) && r.begun != int64(len(ready.Guilds))+1 {
		r.t.Fatalf("%d guilds, and the begin's last number is %d", len(ready.Guilds), r.begun)
	}
	r.due = nil
}

// emit has an event come.
func (r *reader) emit(mark int) {
	k := rapid.SampledFrom(kinds).Draw(r.t, "kind")
	guild, id := rapid.IntRange(0, 5).Draw(r.t, "guild"), discord.Snowflake(0)
	d := fmt.Sprintf(`{"mark":%d%s}`, mark, k.d)
	if !k.direct {
		id = guildID(guild)
		d = fmt.Sprintf(`{"mark":%d,"guild_id":"%d"%s}`, mark, id, k.d)
	}
	r.b.emit(k.event, id, []byte(d))
	if r.wants(&k, guild) {
		r.b.nodes[0].View(func(st *fsm.State) { r.due = append(r.due, owed{mark, st.Bot(bedBot).LastPos}) })
	}
}

// take reads the next event. It reports false if there is none but op 9 or RESUMED.
func (r *reader) take() (m message, ok bool) {
	m = r.next()
	if m.Op != discord.OpDispatch || m.T == discord.EventResumed {
		return m, false
	}
	var d struct{ Mark int }
	if err := json.Unmarshal(m.D, &d); err != nil {
		r.t.Fatal(err)
	}
	if i := r.seq - r.begun - 1; i < 0 || i >= int64(len(r.due)) || r.due[i].mark != d.Mark {
		r.t.Fatalf("number %d is %s %s; begun with %d, due are %v", r.seq, m.T, m.D, r.begun, r.due)
	}
	return m, true
}

// mayBeLost reports whether the journal lacks what it takes to go on after a number.
func (r *reader) mayBeLost(seq int64) (yes bool) {
	r.b.mu.Lock()
	r.b.nodes[0].catchUp()
	r.b.mu.Unlock()
	r.b.nodes[0].View(func(st *fsm.State) {
		b := st.Bot(bedBot)
		cs, ok := b.ClientSession(r.sid)
		next := seq - r.begun
		yes = !ok || next < int64(len(r.due)) && !b.HasFrom(r.due[next].pos) || seq >= cs.Seq && !b.HasFrom(uint64(cs.Through)+1)
	})
	return yes
}

// goOn resumes on a node after a number, and reads what was missed.
func (r *reader) goOn(on *bedNode, seq int64) bool {
	sid := r.sid
	r.client = on.connect("")
	r.resume(sid, seq)
	r.sid = sid
	r.next() // HELLO
	for {
		last := r.seq
		switch m, ok := r.take(); {
		case ok:
		case m.T == discord.EventResumed:
			if lacks := r.begun + int64(len(r.due)) - r.seq; lacks != 0 {
				r.t.Fatalf("RESUMED after %d, and %d events lack", r.seq, lacks)
			}
			return true
		case m.Op != discord.OpInvalidSession || !r.mayBeLost(last):
			r.t.Fatalf("after %d: op %d %s", last, m.Op, m.D)
		default:
			return false
		}
	}
}

// restart ends all nodes, and has them read the log anew.
func (b *bed) restart() {
	b.close()
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, n := range b.nodes {
		n.machine, n.applied = fsm.NewMachine(), 0
		n.catchUp()
		n.server = b.serve(Options{Listener: b.listener(), Backend: n})
	}
}

// TestNumbersGoUpByOne: whatever passes a client's filter, and wherever and however often
// it resumes, after its last number or after an older one, each number is one event's, and
// none is left out. The client is told, by op 9, if the journal has let go of one.
func TestNumbersGoUpByOne(t *testing.T) {
	t.Parallel()
	resumed := 0
	checkOnVirtualClock(t, func(t *rapid.T) {
		b := newBed(t, bedOptions{nodes: 3, guilds: 6, retain: int64(rapid.IntRange(2000, 50_000).Draw(t, "retain"))})
		node := func() *bedNode { return b.nodes[rapid.IntRange(0, 2).Draw(t, "node")] }
		r := &reader{t: t, shards: rapid.IntRange(1, 3).Draw(t, "shards"), client: node().dial("")}
		r.shard = rapid.IntRange(0, r.shards-1).Draw(t, "shard")
		for _, i := range []discord.Intents{
			discord.IntentGuilds, discord.IntentGuildMessages, discord.IntentDirectMessages, discord.IntentGuildMessageTyping, discord.IntentGuildMembers,
		} {
			if rapid.Bool().Draw(t, "intent") {
				r.intents |= i
			}
		}
		r.begin()
		for step, marks := range rapid.SliceOfN(rapid.IntRange(0, 30), 1, 8).Draw(t, "events") {
			for i := range marks {
				r.emit(step*100 + i)
			}
			for range rapid.IntRange(0, len(r.due)).Draw(t, "read") {
				if r.seq == r.begun+int64(len(r.due)) {
					break
				}
				if _, ok := r.take(); !ok {
					break // the journal is small: the next RESUME shows that it may be
				}
			}
			r.drop()
			if rapid.IntRange(0, 4).Draw(t, "restart") == 0 {
				b.restart()
			}
			b.nodes[1].setLag(true)
			r.emit(step*100 + 99)
			seq := max(r.begun, r.seq-int64(rapid.SampledFrom([]int{0, 0, 1, 7}).Draw(t, "older")))
			if r.goOn(node(), seq) {
				resumed++
			} else {
				r.begin()
			}
			b.nodes[1].setLag(false)
		}
	})
	if !t.Failed() && resumed == 0 {
		t.Error("no session went on: this test shows nothing")
	}
}

// TestOlderSessionsKeepTheirNumbers: a session that was opened before the rules went up is
// numbered by positions until it ends, and loses nothing.
func TestOlderSessionsKeepTheirNumbers(t *testing.T) {
	onBed(t, bedOptions{nodes: 2, guilds: 2, rules: 4}, func(t *testing.T, b *bed) {
		c := b.nodes[0].dial("")
		sid := c.begun(bedIntents, `,"shard":[0,2]`).SID
		last := c.seq
		b.must(&fsm.Rules{N: fsm.KnownRules})
		for i := range 3 {
			b.say(guildID(1), "another shard's")
			b.say(guildID(0), fmt.Sprint("message ", i))
			if i == 1 {
				c.drop()
				c = b.nodes[1].resumed(sid, last+2)
				equal(t, "replayed", c.replayed(), []string{"message 1"})
				continue
			}
			if m := c.event(discord.EventMessageCreate); m.content() != fmt.Sprint("message ", i) ||
				c.seq != last+2*int64(i+1) {
				t.Errorf("%s has number %d, and the begin's last one was %d", m.content(), c.seq, last)
			}
		}
		d := b.nodes[1].dial("")
		b.rules = fsm.KnownRules
		d.begun(bedIntents, "")
		b.say(guildID(1), "counted")
		d.event(discord.EventMessageCreate)
	})
}

// TestBusyJournalLosesNoSession: the journal moves on by more than it holds, and the client
// has been sent all. Whoever resumes its session needs no more than what came last.
func TestBusyJournalLosesNoSession(t *testing.T) {
	t.Parallel()
	for name, guild := range map[string]int{"a busy session": 0, "a quiet one": 1} {
		simtest.Sub(t, name, func(t *testing.T) {
			b := newBed(t, bedOptions{nodes: 2, guilds: 2, retain: 50_000})
			c := b.nodes[0].dial("")
			c.begun(bedIntents, `,"shard":[0,2]`)
			for i := range 1000 {
				b.say(guildID(guild), fmt.Sprint(i))
				if guild == 0 {
					c.event(discord.EventMessageCreate)
				}
				if i%50 == 49 { // a client that is there is told of, at the pace of the journal
					var last uint64
					b.nodes[0].View(func(st *fsm.State) { last = st.Bot(bedBot).LastPos })
					wait.Within(t, "the session's place", time.Second, func() error {
						cs, _ := b.nodes[0].session(c.sid)
						return wait.That(uint64(cs.Through)+50 > last, "it is at %d of %d", cs.Through, last)
					})
				}
			}
			c.drop()
			b.say(guildID(0), "missed")
			d := b.nodes[1].resumed(c.sid, c.seq)
			equal(t, "replayed", d.replayed(), []string{"missed"})
		})
	}
}

// session returns a client's session as a node has it.
func (n *bedNode) session(sid string) (cs fsm.ClientSession, ok bool) {
	n.View(func(st *fsm.State) { cs, ok = st.Bot(bedBot).ClientSession(sid) })
	return cs, ok
}

// TestInventedNumber: a number that no event has is refused, though the journal has gone on
// by more than that, with what others get.
func TestInventedNumber(t *testing.T) {
	onBed(t, bedOptions{guilds: 2}, func(t *testing.T, b *bed) {
		c := b.nodes[0].dial("")
		c.begun(bedIntents, `,"shard":[0,2]`)
		c.drop()
		for range 5 {
			b.say(guildID(1), "another shard's")
		}
		b.nodes[0].resumed(c.sid, c.seq+2).wantClose(discord.CloseInvalidSeq, "")
	})
}

// TestResumeCountsBothWays: from the place that the cluster knows back to an older number,
// and on to one that the client got after it.
func TestResumeCountsBothWays(t *testing.T) {
	onBed(t, bedOptions{nodes: 2, guilds: 2}, func(t *testing.T, b *bed) {
		c := b.nodes[0].dial("")
		c.begun(bedIntents, `,"shard":[0,2]`)
		say := func(text string) {
			b.say(guildID(1), "another shard's")
			b.say(guildID(0), text)
		}
		for i := range 5 {
			say(fmt.Sprint(i))
			c.event(discord.EventMessageCreate)
		}
		c.drop()
		// What a client will need is all that came after it went.
		wait.Until(t, "its position", func() bool {
			cs, _ := b.nodes[0].session(c.sid)
			return cs.Seq == c.seq
		})
		d := b.nodes[1].resumed(c.sid, c.seq-3)
		equal(t, "after an older number", d.replayed(), []string{"2", "3", "4"})
		say("5")
		d.event(discord.EventMessageCreate)
		e := b.nodes[0].dial("")
		say("6")
		e.resume(c.sid, d.seq)
		equal(t, "after a newer one", e.replayed(), []string{"6"})
	})
}
