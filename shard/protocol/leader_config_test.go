package protocol

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
)

// begin gives a shard a session with the configured intents.
func (b *leaderBench) begin(k uint32, sid string) {
	b.t.Helper()
	sh := b.shard(k)
	var intents uint64
	b.m.View(func(_ uint64, s *fsm.State) { intents = s.Bot(testBot).Config.Intents })
	b.apply(&fsm.Ready{
		Bot: testBot, Shard: sh.Key, Epoch: sh.Epoch, SID: sid, URL: "u", S: 1, Raw: []byte(`{}`), After: sh.Sessions,
		Intents: intents,
	})
}

func (b *leaderBench) intents(n int) {
	b.t.Helper()
	b.apply(&fsm.Configure{Bot: testBot, Rev: b.rev(), Config: fmt.Appendf(nil, `{"intents":%d,"identify_reserve":5}`, n)})
}

// TestLeaderRenewsSessionsOneByOne changes the intents: a shard gets its successor only when the one before has its new
// session.
func TestLeaderRenewsSessionsOneByOne(t *testing.T) {
	b := newLeaderBench(t, 3, "a", "b")
	b.settle()
	for k := range uint32(3) {
		b.begin(k, fmt.Sprint("old", k))
	}
	if p := proposals[*fsm.Succession](b.settle()); len(p) > 0 {
		t.Fatalf("with the right intents: %+v", p[0])
	}
	b.intents(1)
	for k := range uint32(3) {
		announced := proposals[*fsm.Succession](b.settle())
		b.pass(time.Minute)
		announced = append(announced, proposals[*fsm.Succession](b.settle())...)
		if len(announced) != 1 || !slices.Equal(announced[0].Shards, []uint32{k}) {
			t.Fatalf("in the turn of shard %d, the leader announces %+v", k, announced)
		}
		sh := b.shard(k)
		b.apply(&fsm.Succeed{
			Bot: testBot, Shard: sh.Key, To: sh.Key, Epoch: sh.Epoch, After: sh.Sessions, C: sh.C,
			SID: fmt.Sprint("new", k), URL: "u", S: 1, Intents: 1,
		})
	}
	b.pass(time.Minute)
	if p := proposals[*fsm.Succession](b.settle()); len(p) > 0 {
		t.Errorf("again: %+v", p[0])
	}
}

// newSweepingBench has a cache that has to drop nearly all of its 6,000 members.
func newSweepingBench(t *testing.T) *leaderBench {
	t.Helper()
	b := newLeaderBench(t, 1, "a")
	b.settle()
	b.begin(0, "s")
	sh := b.shard(0)
	evs := []fsm.Event{{S: 2, Type: "GUILD_CREATE", Raw: []byte(`{"id":"40"}`)}}
	for i := range 6000 {
		evs = append(evs, fsm.Event{S: int64(i) + 3, Type: "GUILD_MEMBER_ADD", Raw: fmt.Appendf(nil, `{"guild_id":"40","user":{"id":"%d"}}`, i+100)})
	}
	b.apply(&fsm.Events{Bot: testBot, Shard: sh.Key, Epoch: sh.Epoch, SID: "s", Prev: 1, Evs: evs})
	b.apply(&fsm.Configure{Bot: testBot, Rev: b.rev(), Config: []byte(`{"caches":{"members":{"mode":"bounded","max_count":10}}}`)})
	return b
}

func TestSweepsAreLargerWhileCommitsAreSlow(t *testing.T) {
	for commitTakes, want := range map[time.Duration]uint32{
		10 * time.Millisecond: sweepObjects, 450 * time.Millisecond: 5 * sweepObjects,
	} {
		b := newSweepingBench(t)
		b.plan()
		b.now += commitTakes
		if got := proposals[*fsm.Sweep](b.plan()); len(got) != 1 || got[0].Most != want {
			t.Errorf("after a commit of %v: %+v, want %d objects", commitTakes, got, want)
		}
	}
}

// TestLeaderSweeps proposes step after step until the caches follow their
// policies.
func TestLeaderSweeps(t *testing.T) {
	b := newSweepingBench(t)
	out := b.settle()
	if n := len(proposals[*fsm.Sweep](out)); n < 3 {
		t.Errorf("%d steps", n)
	}
	b.m.View(func(_ uint64, s *fsm.State) {
		if c := s.Bot(testBot).Cache(); c.Sweeping() || c.Stats()[6].Count != 10 {
			t.Errorf("%+v", c.Stats()[6])
		}
	})
}

func (b *leaderBench) rev() (rev uint64) {
	b.m.View(func(_ uint64, s *fsm.State) { rev = s.Bot(testBot).ConfigRev })
	return rev
}

// TestLeaderRenewsNoSessionWithAFullBacklog: its successor would have to wait for room.
func TestLeaderRenewsNoSessionWithAFullBacklog(t *testing.T) {
	b := newLeaderBench(t, 1, "a")
	b.settle()
	b.begin(0, "old") // its READY waits for a handler
	b.l.MaxBacklog = 1
	b.intents(1)
	for range 10 {
		b.pass(time.Second)
		if p := proposals[*fsm.Succession](b.settle()); len(p) > 0 {
			t.Fatalf("%+v", p[0])
		}
	}
	b.l.MaxBacklog = 1 << 30
	if p := proposals[*fsm.Succession](b.settle()); len(p) != 1 {
		t.Errorf("with room: %d sessions get a successor", len(p))
	}
}

// TestLeaderMakesNoTicksAboveTheBound: the times that pass have one entry later.
func TestLeaderMakesNoTicksAboveTheBound(t *testing.T) {
	b := newLeaderBench(t, 1, "a")
	b.settle()
	b.begin(0, "s")
	always := Schedule{Name: "schedule", Due: func(_, until time.Time) (time.Time, bool) { return until, true }}
	ticks := func(bound int64) int {
		b.pass(time.Minute)
		b.l.MaxBacklog = bound
		b.l.out = nil
		b.m.View(func(_ uint64, s *fsm.State) {
			b.l.Tick(b.now, time.Unix(0, int64(b.now)), s, s.Bot(testBot), always)
		})
		made := proposals[*fsm.Tick](b.l.out)
		for _, cmd := range made {
			b.apply(cmd)
		}
		return len(made)
	}
	for i, c := range []struct {
		bound int64
		want  int
	}{{1, 1}, {1, 0}, {1 << 30, 1}, {1, 0}} { // the first only marks where the schedule begins
		if n := ticks(c.bound); n != c.want {
			t.Errorf("step %d: %d ticks with a bound of %d, want %d", i, n, c.bound, c.want)
		}
	}
}
