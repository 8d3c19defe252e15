package protocol

import (
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// runReading is run with a program that answers its pings.
func (r *rig) runReading(c *Copy, d Time) {
	for end := r.now + d; r.now < end; r.run(beatEvery) {
		c.streams[0].Take()
		c.streams[0].Pong(c.pings)
	}
}

// linger returns a copy with an open conversation, and its successor.
func (r *rig) linger(t *testing.T) (old, next *Copy) {
	t.Helper()
	old = r.serve()
	r.apply(&fsm.RestartConsumer{ConsumerRef: old.Ref, Version: 1})
	r.run(0)
	next = r.serve()
	r.runReading(next, time.Second)
	old.Handle(nil, link.Message{Op: link.OpOpen, Waits: 1})
	r.runReading(old, time.Minute)
	if !old.stays() {
		t.Fatal("the old copy doesn't linger")
	}
	return old, next
}

func TestBlockedCopyDoesNotLinger(t *testing.T) {
	r := newRig()
	r.linger(t)
	r.run(blockedAfter + time.Second)
	if len(r.stops) != 1 {
		t.Errorf("%d copies were stopped, want the blocked one", len(r.stops))
	}
}

func TestReaderDoesNotLingerBesideAWriter(t *testing.T) {
	r := newRig()
	old, next := r.linger(t)
	old.AddHazard(fsm.HazardReads, "reads a file")
	r.runReading(old, time.Second)
	if !old.stays() {
		t.Fatal("reading alone has ended the lingering")
	}
	next.AddHazard(fsm.HazardExclusive, "writes it")
	r.runReading(old, time.Second)
	if old.stays() {
		t.Error("the old copy lingers with outdated data")
	}
}
