package protocol

import (
	"testing"
	"time"

	"github.com/botnode/botnode/worker/link"
)

// If all nodes are stopped at once, the one with the active copy may be the last to say so. It needs the others' votes.
func TestNodeStaysForACopyThatMayYetLeave(t *testing.T) {
	r := newRigWith(link.Settings{})
	r.serve()
	idle := r.Connect(nil, Key{}, link.Settings{Supervisor: 2, StartTimeoutMS: 60_000})
	r.run(0)
	idle.Handle(link.Message{Op: link.OpLeave})
	r.run(othersLeaveWithin - time.Millisecond)
	if idle.leave.done {
		t.Error("the node has left before the active copy's node could say that it stops too")
	}
	r.run(time.Millisecond)
	if !idle.leave.done {
		t.Error("the node stays for a copy that doesn't leave")
	}
}
