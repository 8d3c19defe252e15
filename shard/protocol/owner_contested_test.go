package protocol

import (
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
)

// resumeAndLose lets the owner resume its session as soon as it wants to, and ends the connection after a time.
// It returns how long the owner waited before it dialled.
func (b *ownerBench) resumeAndLose(after time.Duration, end func(conn uint64) Input) time.Duration {
	b.t.Helper()
	begun := b.now
	if b.o.Phase() == Idle {
		b.now = max(b.now, b.o.retryAt)
		b.apply(nil)
	}
	waited := b.now - begun
	b.step(Connected{Conn: b.conn()})
	b.read(b.view.C + 1)
	if b.o.Phase() != Live {
		b.t.Fatalf("the connection is %v", b.o.Phase())
	}
	b.apply(func(v *View) { v.C++ })
	b.now += after
	b.step(end(b.conn()))
	return waited
}

func cutOff(conn uint64) Input { return Closed{Conn: conn} }

func (b *ownerBench) warnings() int {
	return len(slices.DeleteFunc(slices.Clone(b.seen), func(a Action) bool { return a != Contested{} }))
}

func TestWaitsGrowWhileTheSessionIsContested(t *testing.T) {
	ends := map[string]func(uint64) Input{
		"closed":    cutOff,
		"reconnect": func(conn uint64) Input { return ReconnectAsked{Conn: conn} },
		"invalid":   func(conn uint64) Input { return Invalidated{Conn: conn, Resumable: true} },
	}
	for name, end := range ends {
		t.Run(name, func(t *testing.T) {
			b := newOwnerBench(t)
			var waited time.Duration
			for range 20 {
				waited = b.resumeAndLose(20*time.Millisecond, end)
			}
			most := b.o.Timing.BackoffMax
			if waited < most/2 || waited > most || !b.o.Contested(b.now) || b.warnings() != 1 {
				t.Errorf("the last wait is %v; contested: %v; %d warnings", waited, b.o.Contested(b.now), b.warnings())
			}
			if b.o.Contested(b.now + 2*most) {
				t.Error("it stays contested without another loss")
			}
		})
	}
}

func TestOrdinaryReconnectsDontWait(t *testing.T) {
	b := newOwnerBench(t)
	for i := range 100 {
		lasted := 20 * time.Millisecond
		if i%freeLosses == 0 {
			lasted = 3 * time.Second
		}
		if waited := b.resumeAndLose(lasted, cutOff); waited != 0 || b.o.Contested(b.now) {
			t.Fatalf("connection %d: a wait of %v; contested: %v", i, waited, b.o.Contested(b.now))
		}
	}
}

func TestAShardThatComesBackDoesntWait(t *testing.T) {
	b := newOwnerBench(t)
	for range 20 {
		b.resumeAndLose(20*time.Millisecond, cutOff)
	}
	owned := func(by fsm.NodeRef) func(*View) { return func(v *View) { v.Epoch, v.Owner = v.Epoch+1, by } }
	b.want(b.apply(owned(nodeB)), "")
	b.want(b.apply(owned(nodeA)), "Dial(s)")
	if b.o.Contested(b.now) {
		t.Error("it is contested under a new epoch")
	}
}
