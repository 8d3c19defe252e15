package protocol

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// repairingBench is an owner whose successor has just taken over at the sequence number 2. Discord has named channel 8
// "fresh", and the cache has it as "stale".
func repairingBench(t *testing.T, owes uint64) (b *ownerBench, did string) {
	t.Helper()
	guild := func(name string) string { return `{"id":"7","channels":[{"id":"8","name":"` + name + `"}]}` }
	cached := cache.New(cache.DefaultPolicies())
	cached.Apply(int(ownerShard.Index), int(ownerShard.Layout), discord.EventGuildCreate, []byte(guild("stale")))
	b = identifyingBench(t)
	b.o.Cached = cached.Freeze
	b.step(ReadyRead{Conn: b.next(), SID: "new", URL: "wss://new", S: 1, Raw: []byte(`{"guilds":[{"id":"7"}]}`)})
	b.apply(func(v *View) { v.HasPermit = false })
	b.greet(2, guild("fresh"))
	b.pass(12 * time.Second)
	if succeed, _ := b.last().Cmd.(*fsm.Succeed); succeed == nil || !succeed.AwaitsRepair {
		t.Fatalf("%+v", b.last().Cmd)
	}
	b.answer(fsm.Result{C: 2})
	return b, b.apply(func(v *View) {
		v.SID, v.URL, v.C, v.Sessions, v.AwaitsRepair, v.Owes = "new", "wss://new", 2, 2, true, owes
	})
}

func (b *ownerBench) rename(s int64, name string) string {
	raw := fmt.Appendf(nil, `{"guild_id":"7","id":"8","name":%q}`, name)
	return b.step(EventRead{Conn: b.conn(), Event: fsm.Event{S: s, Type: discord.EventChannelUpdate, Guild: 7, Raw: raw}})
}

func (b *ownerBench) wantRepair(c int64, name string) {
	b.t.Helper()
	r, _ := b.last().Cmd.(*fsm.Repair)
	if r == nil || r.C != c || !r.IsLast || len(r.Guilds) != 1 || !strings.Contains(string(r.Guilds[0].Raw), name) {
		b.t.Fatalf("want a repair to %q at %d, got %+v", name, c, b.last().Cmd)
	}
}

func TestNoEventComesBetweenAComparisonAndItsRepair(t *testing.T) {
	b, did := repairingBench(t, 0)
	b.want(did, "Drop Inherit Repair")
	b.want(b.rename(3, "later"), "")
	b.wantRepair(2, "fresh")
	b.want(b.answer(fsm.Result{C: 2}), "Events(2..3)")
	b.want(b.apply(nil), "") // the applied state still asks for a successor
	b.want(b.apply(func(v *View) { v.AwaitsRepair, v.Successor = false, fsm.ShardKey{} }), "")
	if b.o.repair != nil || b.o.NeedsRepairTurn() {
		t.Error("the fresh cache or the turn is kept")
	}
}

func TestSuccessorWaitsForItsTurn(t *testing.T) {
	b := newOwnerBench(t)
	b.live()
	isFree := false
	b.o.TakeRepairTurn = func() bool { return isFree }
	b.want(b.apply(func(v *View) { v.Successor = ownerShard }), "")
	b.want(b.read(11), "Events(10..11)")
	isFree = true
	b.want(b.step(Tick{}), "Dial()")
	if !b.o.NeedsRepairTurn() {
		t.Error("the successor doesn't keep the turn")
	}
	b.step(Closed{Conn: b.next(), Verdict: discord.VerdictFatal})
	if b.o.NeedsRepairTurn() {
		t.Error("a successor that Discord has refused keeps the other shards waiting")
	}
}

// An owed event is in the replicated cache already, and a repair without it would undo it for good.
func TestRepairWaitsForOwedEvents(t *testing.T) {
	b, did := repairingBench(t, 1)
	b.want(did, "Drop Inherit")
	b.want(b.rename(3, "owed"), "Events(2..3)")
	b.want(b.commit(3), "")
	b.want(b.apply(func(v *View) { v.Owes = 0 }), "Repair")
	b.wantRepair(3, "owed")
}

func TestRepairIsFoundAnewAfterALostConnection(t *testing.T) {
	b, _ := repairingBench(t, 0)
	b.step(Closed{Conn: b.conn(), Verdict: discord.VerdictResume})
	b.now += 10 * time.Second
	b.step(Tick{})
	b.want(b.step(Connected{Conn: b.conn()}), "Resume(2)")
	b.want(b.rename(3, "later"), "Repair")
	b.wantRepair(2, "fresh")
}

func TestRepairThatMissedAnEventTakesAnotherSession(t *testing.T) {
	b, _ := repairingBench(t, 1)
	b.want(b.rename(3, "in flight"), "Events(2..3)")
	b.step(Closed{Conn: b.conn(), Verdict: discord.VerdictResume})
	b.apply(func(v *View) { v.C, v.Owes = 3, 0 })
	b.now += 10 * time.Second
	b.step(Tick{})
	b.want(b.step(Connected{Conn: b.conn()}), "Resume(3)")
	b.want(b.rename(4, "later"), "Events(3..4) Dial()")
}
