package protocol

import (
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
)

// movedAway returns the lanes of a node whose shard has just moved. It runs entry 1, and entry 2 waits behind that.
func movedAway(t *testing.T) (b *leaderBench, l *Lanes, first *Run, yields func() []*fsm.Yield) {
	t.Helper()
	b = newLeaderBench(t, 1, "a", "b")
	b.apply(&fsm.Rules{N: fsm.KnownRules})
	b.settle()
	b.session(0)
	sh := b.shard(0)
	b.apply(&fsm.Events{
		Bot: testBot, Shard: sh.Key, Epoch: sh.Epoch, SID: "s", Prev: 1,
		Evs: []fsm.Event{{S: 2, Type: "READY", Raw: []byte(`{}`)}},
	})
	l = NewLanes(sh.Owner)
	l.Order = func(*fsm.Entry, string) Order { return OrderGuild }
	b.mirror(l)
	first = expectStart(t, l, b.now, "1")["1"]
	b.apply(&fsm.Grant{Bot: testBot, Shard: sh.Key, Epoch: sh.Epoch, To: other(b, sh.Owner), Why: fsm.WhyHandoff})
	return b, l, first, func() (all []*fsm.Yield) {
		b.m.View(func(_ uint64, s *fsm.State) { all = l.Yields(b.now, s) })
		return all
	}
}

func (b *leaderBench) mirror(l *Lanes) (entries []*fsm.Entry) {
	b.m.View(func(_ uint64, s *fsm.State) { entries = slices.Collect(s.Bot(testBot).PendingEntries()) })
	l.Apply(fsm.Changes{Added: entries, Altered: entries})
	return entries
}

func TestWhatWaitsFollowsItsShard(t *testing.T) {
	b, l, first, yields := movedAway(t)
	all := yields()
	if len(all) != 1 || all[0].Pos != 2 {
		t.Fatalf("%+v", all)
	}
	l.Interrupted(first)
	all = append(all, yields()...)
	expectStart(t, l, b.now)
	b.apply(all[0], all[1])
	for i, e := range b.mirror(l) {
		if e.Runner == l.Self || int(e.Attempts) != 1-i || e.Deaths != 0 {
			t.Errorf("%+v", e)
		}
	}
}

func TestWhatStaysIsNoLeftover(t *testing.T) {
	b, strict, _, _ := movedAway(t)
	l := NewLanes(strict.Self) // in the default order
	b.mirror(l)
	b.m.View(func(_ uint64, s *fsm.State) {
		strict.findLeftovers(s)
		l.findLeftovers(s)
	})
	if len(strict.leftovers) != 2 || len(l.leftovers) != 0 {
		t.Errorf("%d leftovers in a strict order, and %d in the default one", len(strict.leftovers), len(l.leftovers))
	}
}

func TestYieldWhenTheShardHasComeBack(t *testing.T) {
	b, l, first, yields := movedAway(t)
	l.Passed(first)
	late, sh := yields()[0], b.shard(0)
	b.apply(&fsm.Grant{Bot: testBot, Shard: sh.Key, Epoch: sh.Epoch, To: l.Self})
	l.Reset(l.Generation(), b.mirror(l))
	if again := yields(); len(again) != 1 || *again[0] != *late {
		t.Errorf("after a snapshot: %+v", again)
	}
	expectStart(t, l, b.now)
	b.apply(late)
	b.mirror(l)
	expectStart(t, l, b.now, "2")
}

func TestNoYieldToAProgramWithoutTheHandler(t *testing.T) {
	b, _, _, yields := movedAway(t)
	b.apply(&fsm.RegisterHandlers{Node: b.shard(0).Owner})
	if all := yields(); len(all) > 0 {
		t.Errorf("%+v", all[0])
	}
}

// After a yield the oldest entry may be the owner's, while an earlier owner still has others.
func TestLeaderAdoptsBehindAYieldedEntry(t *testing.T) {
	b, l, first, yields := movedAway(t)
	l.Interrupted(first)
	b.apply(yields()[0], &fsm.Down{Node: l.Self})
	b.pass(200 * time.Millisecond)
	b.settle()
	if sh := b.shard(0); sh.RunBy(sh.Owner) != 2 {
		t.Errorf("entries are left with %v", sh.OtherRunners())
	}
}
