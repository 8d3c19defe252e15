package replica

import (
	"context"
	"sync"

	"github.com/botnode/botnode/fsm"
)

// TopologyChanged is like Changed, but ignores the frequent changes of a busy bot: events, acknowledgements, keys,
// locks and client sessions. See fsm.Changes.Topology.
func (r *Replica) TopologyChanged() <-chan struct{} { return r.topology.next() }

// AwaitTopology is Await for a condition that only the changes of TopologyChanged affect. It wakes rarely, so it suits
// a wait that goes on all the time.
func (r *Replica) AwaitTopology(ctx context.Context, ok func(s *fsm.State) bool) error {
	return r.await(ctx, r.TopologyChanged, ok)
}

// topology observes the machine for TopologyChanged.
type topology struct {
	mu      sync.Mutex
	changed chan struct{} // closed at the next change; nil while nobody has asked
}

func (t *topology) next() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.changed == nil {
		t.changed = make(chan struct{})
	}
	return t.changed
}

// Applied implements fsm.Observer.
func (t *topology) Applied(_ uint64, c fsm.Changes) {
	if c.Topology {
		t.wake()
	}
}

// Restored implements fsm.Observer.
func (t *topology) Restored(uint64) { t.wake() }

func (t *topology) wake() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.changed != nil {
		close(t.changed)
		t.changed = nil
	}
}
