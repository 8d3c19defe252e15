package controller

import (
	"context"
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// The copy's loop may run between the two halves of Begin, since the commit of the IDENTIFY wakes it.
func TestCopyWaitsForItsFirstStream(t *testing.T) {
	c := newCopy(&Host{ctx: context.Background()}, fsm.ConsumerRef{}, 1, link.Settings{})
	defer c.stopServing()
	c.origin = &origin{}
	if c.startFollowing() {
		t.Fatal("the copy follows the journal without a connection")
	}
	s, _, err := c.addStream(Identify{Shards: 1})
	if err != nil {
		t.Fatal(err)
	}
	s.ready = true
	if !c.startFollowing() {
		t.Error("the copy doesn't follow, though its only shard is ready")
	}
}
