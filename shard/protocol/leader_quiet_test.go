package protocol

import (
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
)

// TestOwnerThatNeverBecomesFresh: its requests arrive ten times a second, and no answer reaches it in time.
func TestOwnerThatNeverBecomesFresh(t *testing.T) {
	for name, nodes := range map[string][]string{"another node lives": {"a", "b"}, "it is alone": {"a"}} {
		t.Run(name, func(t *testing.T) {
			b := newLeaderBench(t, 1, nodes...)
			b.settle()
			b.begin(0, "s")
			owner, begun := b.shard(0).Owner, b.now
			var refused []Time
			for b.now < begun+8*time.Second {
				b.pass(100*time.Millisecond, owner.ID)
				var owns bool
				b.m.View(func(_ uint64, s *fsm.State) { owns = HasWork(s, owner) })
				if b.l.Refuses(b.now, owner, owns) {
					refused = append(refused, b.now-begun)
				} else {
					b.l.Answered(owner, b.now, false)
				}
				b.settle()
			}
			if len(refused) == 0 || refused[0] < 3*time.Second || refused[len(refused)-1] > 6*time.Second {
				t.Errorf("it was refused after %v", refused)
			}
			if moved := b.shard(0).Owner != owner; moved != (len(nodes) > 1) {
				t.Errorf("the shard's owner is %v", b.shard(0).Owner)
			}
		})
	}
}

func TestNoShardMovesToANodeThatIsNotFresh(t *testing.T) {
	b := newLeaderBench(t, 2, "a")
	b.run(time.Second)
	far := b.boot("b", 1, 0)
	b.l.Asks(far, false)
	b.run(time.Minute)
	b.wantOwners("while b isn't fresh", "a", "a")
	b.l.Asks(far, true)
	if grants := b.run(time.Minute); len(grants) != 1 || grants[0].To != far {
		t.Errorf("once b is fresh, the grants are %+v", grants)
	}
}
