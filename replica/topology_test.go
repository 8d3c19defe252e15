package replica

import (
	"testing"

	"github.com/botnode/botnode/fsm"
)

func TestTopologyChanged(t *testing.T) {
	r := New(Options{Machine: fsm.NewMachine()})
	wakes := func(change func()) bool {
		changed := r.TopologyChanged()
		change()
		select {
		case <-changed:
			return true
		default:
			return false
		}
	}
	if wakes(func() { r.topology.Applied(1, fsm.Changes{Locks: true}) }) {
		t.Error("a lock wakes")
	}
	founding := fsm.EncodeBatch([][]byte{fsm.Encode(fsm.NewState().Generation, &fsm.Init{ClusterID: "c"})})
	if !wakes(func() { r.o.Machine.Apply(1, founding) }) {
		t.Error("the founding of a cluster doesn't wake")
	}
	if !wakes(func() { r.topology.Restored(2) }) {
		t.Error("a restore doesn't wake")
	}
}
