package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/replica"
)

// Nodes carries out operators' commands on the cluster's nodes. Any member takes them, and asks the leader.
type Nodes struct {
	o      *Options
	member *Member
}

var _ admin.Nodes = (*Nodes)(nil)

// Drain implements admin.Nodes, as do the methods that follow.
func (n *Nodes) Drain(ctx context.Context, id string, on bool) error {
	if err := n.o.Peers.CheckMember(id); err != nil {
		return err
	}
	if on && n.isLastAtWork(id) {
		return errs.WithHint(fmt.Errorf("%w: no other node can take over the work of %s", errs.ErrRefused, id),
			"start another node, or run `botnode undrain` for one")
	}
	_, err := n.o.State.Command(ctx, &fsm.Drain{ID: id, On: on})
	return err
}

// isLastAtWork reports whether a node is up, and all others are down or draining.
func (n *Nodes) isLastAtWork(id string) (isLast bool) {
	n.o.State.View(func(s *fsm.State) {
		atWork := slices.DeleteFunc(s.Nodes(), func(other string) bool {
			node, _ := s.Node(other)
			return !node.Up || node.Draining
		})
		isLast = slices.Equal(atWork, []string{id})
	})
	return isLast
}

// RemoveNode removes a node. If that is this node, it leaves.
func (n *Nodes) RemoveNode(ctx context.Context, id string, force bool) error {
	if id == n.o.Raft.ID() {
		return n.member.Leave(ctx)
	}
	// A removal that was interrupted has left the node its certificate, and must be repeatable.
	hasCertificate := false
	n.o.State.View(func(s *fsm.State) { _, hasCertificate = s.Trust().Member(id) })
	if err := n.o.Peers.CheckMember(id); err != nil && !hasCertificate {
		return err
	}
	if !force && n.responds(ctx, id) {
		err := fmt.Errorf("%w: node %s is still up; if removed, it would keep running without a cluster",
			errs.ErrRefused, id)
		return errs.WithHint(err,
			"run `botnode leave` on that node to hand over its shards first, or use --force to remove it anyway")
	}
	return n.askLeader(ctx, peers.Request{Kind: "remove", ID: id})
}

// responds reports whether a node's process answers.
func (n *Nodes) responds(ctx context.Context, id string) bool {
	addr, ok := n.o.Peers.Reach(id)
	if !ok {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_, err := n.o.Peers.AskReport(ctx, addr)
	return err == nil
}

// SetVoter promotes or demotes a node.
func (n *Nodes) SetVoter(ctx context.Context, id string, voter bool) error {
	if err := n.o.Peers.CheckMember(id); err != nil {
		return err
	}
	kind := "demote"
	if voter {
		kind = "promote"
	}
	return n.askLeader(ctx, peers.Request{Kind: kind, ID: id})
}

// TransferLeadership has another node lead.
func (n *Nodes) TransferLeadership(ctx context.Context, to string) error {
	leader := n.o.Raft.Leader()
	if to != "" {
		if err := n.o.Peers.CheckMember(to); err != nil {
			return err
		}
		if leader.ID == to {
			return n.keepLeader(ctx, leader)
		}
	}
	if err := n.askLeader(ctx, peers.Request{Kind: "transfer", ID: to}); err != nil {
		return err
	}
	election, cancel := context.WithTimeout(ctx, electionTime)
	defer cancel()
	earlierTerm := leader.Term
	err := pause.Until(election, func() bool {
		leader = n.o.Raft.Leader()
		return leader.Known && (leader.Term > earlierTerm || leader.ID == to)
	})
	if err != nil {
		return fmt.Errorf("%w: the leader has stepped down, and no other is known yet", errs.ErrUnknownOutcome)
	}
	return n.keepLeader(ctx, leader)
}

// keepLeader keeps the leadership from following the worker, unless the operator has chosen the worker's node.
func (n *Nodes) keepLeader(ctx context.Context, leader consensus.Leader) error {
	needsPin := false
	n.o.State.View(func(s *fsm.State) {
		worker, _ := s.FollowsWorker()
		needsPin = worker.ID != leader.ID
	})
	if !needsPin {
		return nil
	}
	_, err := n.o.State.Command(ctx, &fsm.PinLeader{Term: leader.Term})
	return err
}

func (n *Nodes) askLeader(ctx context.Context, req peers.Request) error {
	if !n.o.State.Member() {
		return errs.ErrNotInCluster
	}
	ctx, cancel := context.WithTimeout(ctx, replica.Timeout)
	defer cancel()
	if err := n.o.State.AwaitLeader(ctx); err != nil {
		return err
	}
	_, err := n.o.Peers.AskLeader(ctx, req)
	if err != nil && !errors.Is(err, errs.ErrRefused) && !errors.Is(err, errs.ErrNotReady) {
		return fmt.Errorf("%w: %w", errs.ErrNoQuorum, err)
	}
	return err
}
