package protocol

import (
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// runReading is run with a program that answers its pings.
func (r *rig) runReading(c *WorkerCopy, d Time) {
	for end := r.now + d; r.now < end; r.run(beatEvery) {
		c.connections.streams[0].Take()
		c.connections.streams[0].Pong(c.connections.lastPing)
	}
}

// linger replaces a copy that has an open conversation.
func (r *rig) linger(t *testing.T) (old *WorkerCopy) {
	t.Helper()
	old = r.serve()
	r.apply(&fsm.RestartConsumer{ConsumerRef: old.Ref, Version: 1})
	r.run(0)
	next := r.serve()
	r.runReading(next, time.Second)
	old.Handle(nil, link.Message{Op: link.OpOpen, Waits: 1})
	r.runReading(old, time.Minute)
	if !old.lingering.staysForConversations() {
		t.Fatal("the old copy doesn't linger")
	}
	return old
}

func TestCopyStaysWhileItAwaitsAUser(t *testing.T) {
	r := newRig()
	old := r.linger(t)
	stopsMeanwhile := len(r.stops)
	old.Handle(nil, link.Message{Op: link.OpOpen})
	r.runReading(old, conversationGap+time.Second)
	if stopsMeanwhile != 0 || len(r.stops) != 1 {
		t.Errorf("%d copies were stopped during the conversation, and %d after it", stopsMeanwhile, len(r.stops))
	}
}

func TestBlockedCopyDoesNotLinger(t *testing.T) {
	r := newRig()
	r.linger(t)
	r.run(blockedAfter + time.Second)
	if len(r.stops) != 1 {
		t.Errorf("%d copies were stopped, want the blocked one", len(r.stops))
	}
}
