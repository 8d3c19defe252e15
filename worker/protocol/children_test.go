package protocol

import (
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/worker/link"
)

// startChild has a program start a process for its only shard, and makes that process ready.
func (r *rig) startChild(parent *WorkerCopy) *WorkerCopy {
	hello := link.Message{Shards: []int{0}, TotalShards: 1}
	offer := parent.OfferChild(hello)
	r.started = append(r.started, parent.StartChild(offer, r.apply(offer)))
	return r.serve()
}

func TestProgramIsRestartedForAMissingChild(t *testing.T) {
	for _, isReplaced := range []bool{false, true} {
		r := newRigWith(link.Settings{})
		r.connectShard()
		parent := r.started[0]
		child := r.startChild(parent)
		r.run(healthyAfter)
		child.DropLink(nil)
		r.run(59 * time.Second)
		if !parent.runsEvents() {
			t.Fatalf("before the start timeout, the program doesn't serve: %+v", parent.shutdown)
		}
		if isReplaced {
			r.startChild(parent)
		}
		r.run(2 * time.Second)
		isStopped := len(r.stops) == 1 && strings.Contains(r.stopping.Why, "no process for shards")
		if isStopped == isReplaced {
			t.Errorf("the child is replaced: %t; stops at %v: %s", isReplaced, r.stops, r.stopping.Why)
		}
	}
}
