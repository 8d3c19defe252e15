package protocol

import (
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

func TestCopyLeavesAFullDiskOnce(t *testing.T) {
	r := newRigWith(link.Settings{})
	setDisk := func(isFull bool) {
		r.apply(&fsm.ReportDisk{Bot: "default", Node: r.Self, IsFull: isFull})
		r.run(10 * time.Second)
	}
	first := r.serve()
	if setDisk(true); !first.isServing() {
		t.Fatal("the copy has ended, although no other node can take over")
	}

	r.offerElsewhere()
	if r.run(10 * time.Second); first.isServing() || r.stopping.Why != "" {
		t.Fatalf("the copy serves: %t, and has crashed: %q", first.isServing(), r.stopping.Why)
	}
	r.exit(first)
	r.run(time.Second)
	for _, cp := range r.worker().Copies {
		if cp.State == fsm.CopyStarting {
			r.apply(&fsm.UpdateCopy{ConsumerRef: rigWorker, ID: cp.ID, State: fsm.CopyGone, Why: "it fails there"})
		}
	}
	r.run(time.Second)
	second := r.serve()
	r.offerElsewhere()
	if r.run(time.Minute); second == first || !second.isServing() {
		t.Fatal("the program that has come back doesn't stay")
	}

	setDisk(false)
	if setDisk(true); second.isServing() {
		t.Error("the copy stays on a disk that has filled again")
	}
}
