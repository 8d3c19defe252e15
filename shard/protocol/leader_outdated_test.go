package protocol

import (
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
)

// planFor lets the leader plan for some time, in which all nodes are answered.
func (b *leaderBench) planFor(d time.Duration) {
	for end := b.now + d; b.now < end; {
		b.pass(200 * time.Millisecond)
		b.settle()
	}
}

func TestAnOutdatedNodeGetsShardsOnlyIfNoOtherComes(t *testing.T) {
	t.Parallel()
	b := newLeaderBench(t, 2, "joe", "mike")
	b.apply(&fsm.Rules{N: fsm.RulesOutdated}, &fsm.MarkOutdated{ID: "joe", On: true})
	owners := func() string { return b.shard(0).Owner.ID + " " + b.shard(1).Owner.ID }
	b.planFor(2 * outdatedWait)
	if got := owners(); got != "mike mike" {
		t.Fatalf("the owners are %q", got)
	}
	b.apply(&fsm.Down{Node: b.nodes[1]})
	b.planFor(outdatedWait - time.Second)
	if got := owners(); got != " " {
		t.Fatalf("while the other node may be restarting, the owners are %q", got)
	}
	b.planFor(2 * time.Second)
	if got := owners(); got != "joe joe" {
		t.Fatalf("without another node, the owners are %q", got)
	}
}
