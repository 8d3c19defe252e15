package cluster

import (
	"context"
	"fmt"
	"slices"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node/peers"
)

// refuseUnconfirmed refuses a request to join that would replace a server of Raft's configuration, unless the joiner
// confirms that it still waits for an answer. A request may be held up until a later request of the same joiner has
// succeeded. The server to be replaced is then the joiner itself, which would lose its vote for good.
func (m *Member) refuseUnconfirmed(ctx context.Context, req peers.Request) (a peers.Answer, refused bool) {
	replaces := func(s consensus.Server) bool { return s.ID == req.ID || s.Addr == req.Addr }
	if !slices.ContainsFunc(m.o.Raft.Servers(), replaces) {
		return peers.Answer{}, false
	}
	// A joiner that has registered has got in, so it needn't be asked.
	registered := false
	m.o.State.View(func(s *fsm.State) { registered = s.IsUp(fsm.NodeRef{ID: req.ID, Inc: req.Incarnation}) })
	if registered && m.o.Peers.IsMember(req.ID) {
		return refuseLate(req), true
	}
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	joiner, err := m.claims.ask(ctx, req.Addr)
	switch {
	case err != nil:
		return refuseUnreached(req, err), true
	case joiner.NotJoining:
		return refuseLate(req), true
	}
	return peers.Answer{}, false
}

func refuseLate(req peers.Request) peers.Answer {
	return peers.Answer{
		Refused: fmt.Sprintf("the node at %s is not waiting to join", req.Addr),
		Hint:    "check that " + req.ID + " advertises its own address, and join again",
	}
}

func refuseUnreached(req peers.Request, err error) peers.Answer {
	return peers.Answer{
		Refused:   fmt.Sprintf("the leader can't reach the joining node at %s: %v", req.Addr, err),
		Hint:      "check that the other nodes can connect to that address, and join again",
		Retryable: true,
	}
}
