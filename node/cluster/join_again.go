package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/transport"
)

// confirmTimeout bounds each question to the peer that a member is told to join.
const confirmTimeout = 3 * time.Second

// confirmRetry is the pause after such a question was broken off. A peer that learns of this node's removal while it
// answers cuts the connection.
const confirmRetry = 50 * time.Millisecond

// joined reports whether this node is a member whose join is over.
func (m *Member) joined() bool {
	return m.o.State.Member() && m.o.Identity.Joining() == "" && !m.o.Identity.AwaitsVote()
}

// joinAgain handles the order to join at a node that is a member already. It succeeds if peer belongs to the same
// cluster. Its only effect is that the two learn each other's addresses, which may both have changed.
func (m *Member) joinAgain(ctx context.Context, peer string) (api.JoinResult, error) {
	if !membership.SameAddr(peer, m.o.Transport.Addr()) {
		if err := m.checkSameCluster(ctx, peer); err != nil {
			return api.JoinResult{}, err
		}
	}
	return api.JoinResult{ClusterID: m.o.ClusterID.Get(), Stages: []api.JoinStage{}, Already: true}, nil
}

// checkSameCluster returns an error, with advice, unless peer and this node are members of the same cluster.
func (m *Member) checkSameCluster(ctx context.Context, peer string) error {
	once, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	mine := m.o.ClusterID.Get()
	theirs, err := m.claims.ask(once, peer)
	if err == nil && theirs.Cluster == mine {
		_, _ = m.o.Gossip.Join([]string{peer}) // a removed node is refused, and is told why below
		return m.checkNotRemoved(ctx, peer)
	}
	listed := slices.ContainsFunc(m.o.Raft.Servers(), func(s consensus.Server) bool {
		return membership.SameAddr(s.Addr, peer)
	})
	elsewhere := func(what, hint string) error {
		return errs.WithHint(fmt.Errorf("%w: this node already belongs to cluster %s, and the node at %s %s",
			errs.ErrRefused, mine, peer, what), hint)
	}
	move := "to move this node to another cluster, run `botnode leave`, then start it with an empty --data-dir"
	reverse := "to add the other node to this cluster, run on its machine: botnode join " + m.o.Transport.Addr()
	switch {
	case listed && theirs.Cluster == "":
		return nil // a member that is down, or has lost its disk
	case errors.Is(err, transport.ErrUnreachable):
		return joinError(peer, err)
	case err != nil:
		return elsewhere("doesn't respond as a member of this cluster: "+err.Error(), reverse+"; or, "+move)
	case theirs.Cluster == "":
		return elsewhere("belongs to no cluster", reverse)
	}
	return elsewhere("belongs to cluster "+theirs.Cluster, move)
}

// checkNotRemoved returns an error if peer says that this node was removed. The node's own log doesn't show
// a removal that happened while it was down.
func (m *Member) checkNotRemoved(ctx context.Context, peer string) error {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	for {
		a, err := m.o.Peers.Ask(ctx, peer, peers.Request{Kind: "member", ID: m.o.Self.ID})
		switch {
		case a.Removed:
			return errs.WithHint(fmt.Errorf("%w: this node was removed from that cluster", errs.ErrRefused),
				"move this node's data directory aside, start the node with an empty one, and join again")
		case errors.Is(err, transport.ErrUntrusted):
			return joinError(peer, err)
		case err == nil, errors.Is(err, errs.ErrRefused), pause.For(ctx, confirmRetry) != nil:
			return nil // without a majority nobody can say, so the node's own log decides
		}
	}
}
