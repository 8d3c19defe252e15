package protocol

import (
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
)

func TestASlowDiskHasShardsOnlyIfNoOtherNodeCan(t *testing.T) {
	t.Parallel()
	b := newLeaderBench(t, 3, "joe", "mike", "robert")
	b.apply(&fsm.Rules{N: fsm.KnownRules}, &fsm.ReportSlowDisk{Node: b.nodes[0], IsSlow: true})
	b.apply(&fsm.Down{Node: b.nodes[1]}, &fsm.Down{Node: b.nodes[2]})
	b.planFor(2 * slowDisksSettle)
	for i := range uint32(3) {
		if owner := b.shard(i).Owner.ID; owner != "joe" {
			t.Errorf("shard %d is at %q", i, owner)
		}
	}
}

func TestSlowDisksLoseTheirWeightOnlyIfTheyAreFew(t *testing.T) {
	t.Parallel()
	b := newLeaderBench(t, 3, "joe", "mike", "robert")
	b.apply(&fsm.Rules{N: fsm.KnownRules}, &fsm.ReportSlowDisk{Node: b.nodes[0], IsSlow: true})
	weightAfter := func(d time.Duration) (weight uint32) {
		b.planFor(d)
		b.m.View(func(_ uint64, s *fsm.State) { weight = b.l.planNodes(b.now, s)["joe"].weight })
		return weight
	}
	if weightAfter(slowDisksSettle-time.Second) == 0 {
		t.Error("the other nodes have had no time to report")
	}
	if weightAfter(2*time.Second) != 0 {
		t.Error("the only slow disk keeps its shards")
	}
	b.apply(&fsm.ReportSlowDisk{Node: b.nodes[1], IsSlow: true})
	if weightAfter(2*slowDisksSettle) == 0 {
		t.Error("two slow disks of three lose their shards")
	}
}
