package join

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/transport"
)

// confirmTime bounds each question to the peer that a member is told to join.
const confirmTime = 3 * time.Second

// askAgain is the pause after such a question was broken off. A peer that learns of this node's removal while it
// answers cuts the connection.
const askAgain = 50 * time.Millisecond

// settled reports whether this node is a member whose join is over.
func (j *Joiner) settled() bool {
	return j.o.State.Member() && j.o.Identity.Joining() == "" && !j.o.Identity.AwaitsVote()
}

// confirm answers a join at a member: it succeeds if peer is of the same cluster.
func (j *Joiner) confirm(ctx context.Context, peer string) (admin.JoinResult, error) {
	if !membership.SameAddr(peer, j.o.Transport.Addr()) {
		if err := j.sameCluster(ctx, peer); err != nil {
			return admin.JoinResult{}, err
		}
	}
	return admin.JoinResult{ClusterID: j.o.Cluster.Get(), Stages: []admin.JoinStage{}, Already: true}, nil
}

func (j *Joiner) sameCluster(ctx context.Context, peer string) error {
	once, cancel := context.WithTimeout(ctx, confirmTime)
	defer cancel()
	mine := j.o.Cluster.Get()
	theirs, err := j.o.Claims.Ask(once, peer)
	if err == nil && theirs.Cluster == mine {
		return j.notRemoved(ctx, peer)
	}
	listed := slices.ContainsFunc(j.o.Raft.Servers(), func(s consensus.Server) bool {
		return membership.SameAddr(s.Addr, peer)
	})
	elsewhere := func(what, hint string) error {
		return admin.WithHint(fmt.Errorf("%w: this node already belongs to cluster %s, and the node at %s %s",
			admin.ErrRefused, mine, peer, what), hint)
	}
	move := "to move this node, `botnode leave` first, and start it with an empty --data-dir"
	reverse := "run the join on that node instead, towards " + j.o.Transport.Addr()
	switch {
	case listed && theirs.Cluster == "":
		return nil // a member that is down, or has lost its disk
	case errors.Is(err, transport.ErrUnreachable):
		return explain(peer, err)
	case err != nil:
		return elsewhere("doesn't answer as one of it: "+err.Error(), reverse+"; or, "+move)
	case theirs.Cluster == "":
		return elsewhere("to none", reverse)
	}
	return elsewhere("to cluster "+theirs.Cluster, move)
}

// notRemoved returns an error if peer says that this node was removed. The node's own log doesn't show
// a removal that happened while it was down.
func (j *Joiner) notRemoved(ctx context.Context, peer string) error {
	ctx, cancel := context.WithTimeout(ctx, confirmTime)
	defer cancel()
	for {
		a, err := j.o.Peers.Ask(ctx, peer, peers.Request{Kind: "member", ID: j.o.Self.ID})
		switch {
		case a.Removed:
			return admin.WithHint(fmt.Errorf("%w: this node was removed from that cluster", admin.ErrRefused),
				"move its data directory aside, start it with an empty one, and join again")
		case errors.Is(err, transport.ErrUntrusted):
			return explain(peer, err)
		case err == nil, errors.Is(err, admin.ErrRefused), pause.For(ctx, askAgain) != nil:
			return nil // without a majority nobody can say, and the node's own log counts
		}
	}
}
