// Package nodeops carries out operators' commands on the cluster's nodes.
package nodeops

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/replica"
)

// Ops changes the roles of a cluster's nodes.
type Ops struct {
	State *replica.Replica
	Raft  *consensus.Raft
	Peers *peers.Peers
	// Leave takes this node out of the cluster.
	Leave func(context.Context) error
}

var _ admin.Nodes = (*Ops)(nil)

// Drain implements admin.Nodes, as do the methods that follow.
func (o *Ops) Drain(ctx context.Context, id string, on bool) error {
	if err := o.Peers.Known(id); err != nil {
		return err
	}
	_, err := o.State.Command(ctx, &fsm.Drain{ID: id, On: on})
	return err
}

// RemoveNode removes a node. If that is this node, it leaves.
func (o *Ops) RemoveNode(ctx context.Context, id string, force bool) error {
	if id == o.Raft.ID() {
		return o.Leave(ctx)
	}
	if err := o.Peers.Known(id); err != nil {
		return err
	}
	if !force && o.answers(ctx, id) {
		return admin.WithHint(fmt.Errorf("%w: node %s is up, and would go on without a cluster", admin.ErrRefused, id),
			"`botnode leave` at that node hands its shards over first; --force removes it as it is")
	}
	return o.leaderDoes(ctx, peers.Request{Kind: "remove", ID: id})
}

// answers reports whether a node's process answers.
func (o *Ops) answers(ctx context.Context, id string) bool {
	addr, ok := o.Peers.Reach(id)
	if !ok {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_, err := o.Peers.AskReport(ctx, addr)
	return err == nil
}

// SetVoter promotes or demotes a node.
func (o *Ops) SetVoter(ctx context.Context, id string, voter bool) error {
	if err := o.Peers.Known(id); err != nil {
		return err
	}
	kind := "demote"
	if voter {
		kind = "promote"
	}
	return o.leaderDoes(ctx, peers.Request{Kind: kind, ID: id})
}

// TransferLeadership has another node lead.
func (o *Ops) TransferLeadership(ctx context.Context, to string) error {
	if to != "" {
		if err := o.Peers.Known(to); err != nil {
			return err
		}
		if o.Raft.Leader().ID == to {
			return nil
		}
	}
	return o.leaderDoes(ctx, peers.Request{Kind: "transfer", ID: to})
}

func (o *Ops) leaderDoes(ctx context.Context, req peers.Request) error {
	if !o.State.Member() {
		return admin.ErrNotInCluster
	}
	ctx, cancel := context.WithTimeout(ctx, replica.Patience)
	defer cancel()
	if err := o.State.AwaitLeader(ctx); err != nil {
		return err
	}
	_, err := o.Peers.AskLeader(ctx, req)
	if err != nil && !errors.Is(err, admin.ErrRefused) && !errors.Is(err, admin.ErrNotReady) {
		return fmt.Errorf("%w: %w", admin.ErrNoQuorum, err)
	}
	return err
}
