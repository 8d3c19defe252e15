package memlog

import (
	"context"
	"sync"
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/replica"
)

// Node is a cluster of one node, as a worker's keepers see it. Several goroutines may call Apply.
type Node struct {
	*replica.Replica
	mu sync.Mutex // puts the commands in order
}

// NewNode returns a node that is up, and has a bot.
func NewNode(t testing.TB, bot string) *Node {
	n := &Node{}
	n.Replica = Replica(t, &fsm.Up{Node: n.Self()}, &fsm.Configure{Bot: bot, Config: []byte("{}")})
	return n
}

// Self names the node's process.
func (*Node) Self() fsm.NodeRef { return fsm.NodeRef{ID: Leader, Inc: 1} }

// Apply calls the replica's Apply, for one goroutine at a time.
func (n *Node) Apply(ctx context.Context, build func(*fsm.State) fsm.Command) (fsm.Result, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.Replica.Apply(ctx, build)
}

// Must applies a command that has to succeed.
func (n *Node) Must(t testing.TB, cmd fsm.Command) fsm.Result {
	t.Helper()
	res, err := n.Apply(t.Context(), func(*fsm.State) fsm.Command { return cmd })
	if err != nil || res.Code != fsm.OK {
		t.Fatalf("%T: %+v, %v", cmd, res, err)
	}
	return res
}
