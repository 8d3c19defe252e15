package node

import (
	"bytes"
	"context"

	"github.com/botnode/botnode/transport"
)

// ServeWorkerMessages has deliver take what processes of a worker at other nodes send to those at this node.
func (n *Node) ServeWorkerMessages(deliver func(request []byte) error) {
	n.transport.Handle(methodWorkers, func(_ context.Context, _ transport.Peer, request []byte) ([]byte, error) {
		return nil, deliver(bytes.Clone(request))
	})
}

// SendWorkerMessages sends such a request to another node. The caller repeats it after an error.
func (n *Node) SendWorkerMessages(ctx context.Context, id string, request []byte) error {
	_, err := n.peers.CallWhileLinked(ctx, id, methodWorkers, request)
	return err
}
