package fsm

import (
	"bytes"
	"testing"

	"github.com/botnode/botnode/discord"
)

func successionCases() []guardCase {
	announce := func(rev uint64, on bool) *Succession {
		return &Succession{Bot: testBot, Rev: rev, Total: 2, Shards: []uint32{0}, On: on}
	}
	succeed := func(change func(*Succeed)) *Succeed {
		c := &Succeed{Bot: testBot, Shard: shard0, To: shard0, Epoch: 1, After: 1, C: 1, SID: "s2", URL: "u", S: 7, Owed: []Owed{{Fingerprint: 5, Times: 2}}}
		if change != nil {
			change(c)
		}
		return c
	}
	announced := []Command{announce(0, true)}
	over := append(announced[:1:1], succeed(nil))
	has := func(sid string, owes uint64, gaps int) func(*bench) bool {
		return func(b *bench) bool {
			sh := b.shard(shard0)
			return sh.SID == sid && sh.Owes == owes && !sh.Succession && len(b.bot().Gaps) == gaps
		}
	}
	permit := &Permit{Bot: testBot, Shard: shard0, Epoch: 1, Ask: 1}
	return []guardCase{
		{name: "announce", cmd: announced[0], holds: func(b *bench) bool { return b.shard(shard0).Succession }},
		{name: "give up", before: announced, cmd: announce(1, false), holds: func(b *bench) bool { return !b.shard(shard0).Succession }},
		{name: "announce late", before: []Command{announce(0, true), announce(1, false)}, cmd: announced[0], code: Conflict},
		{name: "announce for no bot", cmd: &Succession{Bot: "x"}, code: Refused},
		{name: "announce for no shard", cmd: &Succession{Bot: testBot, Total: 2, Shards: []uint32{7}, On: true}, code: Refused},
		{name: "announce for another layout", cmd: &Succession{Bot: testBot, Total: 3, On: true}, code: Refused, msg: "multiple of the current count, 2"},
		{name: "announce without a session", cmd: &Succession{Bot: testBot, Total: 2, Shards: []uint32{1}, On: true}, code: Refused, msg: "no session"},
		{name: "announce while disconnected", before: []Command{&Disconnect{Bot: testBot, Shard: shard0, Epoch: 1}}, cmd: announced[0], code: Refused, msg: "disconnected"},
		{name: "a permit beside a session", cmd: permit, code: Refused, msg: "has a session"},
		{name: "a permit for the next session", before: announced, cmd: permit},
		{name: "succeed", before: announced, cmd: succeed(nil), holds: has("s2", 2, 0)},
		{name: "succeed unsure", before: announced, cmd: succeed(func(c *Succeed) { c.Unsure = true }), holds: has("s2", 2, 1)},
		{name: "succeed unannounced", cmd: succeed(nil), code: Refused, msg: "isn't waiting for this new session"},
		{name: "succeed after it was given up", before: []Command{announce(0, true), announce(1, false)}, cmd: succeed(nil), code: Refused},
		{name: "succeed of another owner", before: announced, cmd: succeed(func(c *Succeed) { c.Epoch = 0 }), code: Fenced},
		{name: "succeed another session", before: announced, cmd: succeed(func(c *Succeed) { c.After = 0 }), code: Old},
		{name: "succeed elsewhere", before: announced, cmd: succeed(func(c *Succeed) { c.C = 0 }), code: Gap},
		{name: "succeed without a session", before: announced, cmd: succeed(func(c *Succeed) { c.SID = "" }), code: Refused},
		{name: "succeed no shard", cmd: &Succeed{Bot: testBot, Shard: ShardKey{Layout: 9}, To: shard0}, code: Refused},
		{name: "disconnect gives it up", before: announced, cmd: &Disconnect{Bot: testBot, Shard: shard0, Epoch: 1}, holds: has("s1", 0, 0)},
		{name: "settle", before: over, cmd: &Settle{Bot: testBot, Shard: shard0, Epoch: 1, SID: "s2"}, holds: has("s2", 0, 0)},
		{name: "settle another session", before: over, cmd: &Settle{Bot: testBot, Shard: shard0, Epoch: 1, SID: "s1"}, code: Old, holds: has("s2", 2, 0)},
		{name: "settle of another owner", before: over, cmd: &Settle{Bot: testBot, Shard: shard0, SID: "s2"}, code: Fenced},
		{name: "settle no shard", cmd: &Settle{Bot: testBot, Shard: ShardKey{Layout: 9}}, code: Refused},
		{name: "a lost session owes nothing", before: append(over[:2:2], &Lost{Bot: testBot, Shard: shard0, Epoch: 1, SID: "s2"}),
			cmd: &Ready{Bot: testBot, Shard: shard0, Epoch: 1, After: 2, SID: "s3", S: 1, Raw: []byte(`{}`)}, holds: has("s3", 0, 1)},
	}
}

// TestOwedEventsHaveNoEffect: what the old session had brought comes once more with the new
// one, and equal events that have happened since don't go with it. A snapshot in between
// knows it.
func TestOwedEventsHaveNoEffect(t *testing.T) {
	b := setup(t)
	b.must(&Rules{N: KnownRules}, events(1, 1, message(2, 40), message(3, 41)))
	b.must(&Succession{Bot: testBot, Total: 2, Shards: []uint32{0}, On: true})
	first, again := message(2, 40), message(3, 41)
	first.S, again.S = 12, 13
	b.must(&Succeed{
		Bot: testBot, Shard: shard0, To: shard0, Epoch: 1, After: 1, C: 3, SID: "s2", URL: "u", S: 11,
		Owed: Owing(map[uint64]uint32{first.Fingerprint(): 1, again.Fingerprint(): 1}),
	})
	if err := b.Restore(bytes.NewReader(b.snapshot())); err != nil {
		t.Fatal(err)
	}
	had := len(b.pending())
	twice := again
	twice.S = 14
	next := events(1, 11, first, again, twice)
	next.SID = "s2"
	b.must(next)
	if p := b.pending(); len(p) != had+1 || p[had].S != 14 || b.shard(shard0).Owes != 0 || b.shard(shard0).C != 14 {
		t.Errorf("%d entries after %d, %+v", len(p), had, b.shard(shard0))
	}
}

// TestPrint: two sessions may be told the same in another order of members, and with what
// their intents allow. What differs in itself has another print.
func TestPrint(t *testing.T) {
	mark := func(kind, raw string) uint64 { return (&Event{Type: kind, Raw: []byte(raw)}).Fingerprint() }
	same := [][3]string{
		{discord.EventGuildMemberUpdate, `{"a":1,"b":{"c":[1,2],"d":"x"}}`, `{"b":{"d":"x","c":[1,2]},"a":1}`},
		{discord.EventMessageCreate, `{"id":"1","content":"x"}`, `{"content":"","id":"1"}`},
		{discord.EventMessageUpdate, `{"id":"1","content":"x"}`, `{"content":"","id":"1"}`},
		{discord.EventGuildCreate, `{"id":"1","members":[]}`, `{"id":"1","members":[{}]}`},
	}
	for _, x := range same {
		if mark(x[0], x[1]) != mark(x[0], x[2]) {
			t.Errorf("%s: %s and %s differ", x[0], x[1], x[2])
		}
	}
	seen := map[uint64]string{}
	for _, raw := range []string{
		``, `{}`, `[]`, `{"a":1}`, `{"a":"1"}`, `{"a":2}`, `{"b":1}`, `{"a":1,"b":1}`, `{"a":{"b":1}}`, `{"a":[1,2]}`, `{"a":[2,1]}`, `{"a":[[1],2]}`, `{"a":[[1,2]]}`,
		`{"a":[]}`, `{"a":{}}`, `{"a":null}`, `{"a":1`, `{"a":{"x":1,"y":2}}`, `{"a":{"x":2,"y":1}}`, `{"a":{"x":1},"b":{"y":2}}`, `{"a":{"y":2},"b":{"x":1}}`,
	} {
		for _, kind := range []string{discord.EventGuildMemberUpdate, discord.EventTypingStart} {
			p := mark(kind, raw)
			if other, ok := seen[p]; ok {
				t.Errorf("%s %s is as %s", kind, raw, other)
			}
			seen[p] = kind + " " + raw
		}
	}
	if (&Event{Type: "X", Raw: []byte(`{"a":1}`), Deep: true}).Fingerprint() == mark("X", `{"a":1}`) {
		t.Error("a deep event isn't looked into")
	}
}
