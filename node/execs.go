package node

import (
	"context"

	"github.com/botnode/botnode/transport"
)

// ServeExecs has handle answer the other nodes' requests about the commands of `botnode exec`.
func (n *Node) ServeExecs(handle func(ctx context.Context, request []byte) ([]byte, error)) {
	n.transport.Handle(methodExecs, func(ctx context.Context, _ transport.Peer, request []byte) ([]byte, error) {
		return handle(ctx, request)
	})
}

// CallExecs sends such a request to another node.
func (n *Node) CallExecs(ctx context.Context, id string, request []byte) ([]byte, error) {
	return n.peers.Call(ctx, id, methodExecs, request)
}
