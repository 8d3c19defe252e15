package protocol

import (
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
)

// The leader takes a lock from a process that is silent, no sooner than it may
// give away its shards.
func TestLeaderFreesLocksOfTheSilent(t *testing.T) {
	b := newLeaderBench(t, 1, "joe", "mike")
	b.apply(&fsm.Lock{Bot: testBot, Name: "x", Node: b.nodes[1]})
	held := func() (held bool) {
		b.m.View(func(_ uint64, s *fsm.State) { _, held = s.Bot(testBot).LockHolder("x") })
		return held
	}
	pass := func(d time.Duration, silent ...string) {
		for end := b.now + d; b.now < end; {
			b.pass(200*time.Millisecond, silent...)
			b.settle()
		}
	}
	pass(5 * time.Second)
	if !held() {
		t.Fatal("taken from a node that answers")
	}
	pass(b.l.Timing.Fresh, "mike")
	if !held() {
		t.Fatal("taken from a node that may be fresh still")
	}
	pass(time.Second, "mike")
	if held() {
		t.Error("never taken from a silent node")
	}
}
