package cluster

import (
	"context"
	"errors"
	"slices"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/node/peers"
)

// promote gives a node a vote.
func (l *Leader) promote(ctx context.Context, req peers.Request) (peers.Answer, error) {
	addr, ok := l.o.Peers.AddrOf(req.ID)
	if !ok {
		return peers.Answer{Refused: errs.ErrUnknownNode.Error()}, nil
	}
	// A voter that is down or far behind raises the majority without helping to reach it. With only one other voter,
	// the cluster would stop. So a non-voter has to be up to date first.
	learner := func(s consensus.Server) bool { return s.ID == req.ID && !s.Voter }
	if slices.ContainsFunc(l.o.Raft.Servers(), learner) {
		if _, err := l.o.Raft.AwaitCurrent(ctx, req.ID); err != nil {
			return refuseUnfit(err)
		}
	}
	l.member.admissionMu.Lock()
	defer l.member.admissionMu.Unlock()
	return peers.Answer{}, l.o.Raft.AddVoter(ctx, req.ID, addr)
}

// demote takes a node's vote away.
func (l *Leader) demote(ctx context.Context, req peers.Request) (peers.Answer, error) {
	if !l.o.Peers.OtherVoter(req.ID) {
		return peers.Answer{Refused: "can't demote the cluster's only voter", Hint: "promote another node first"}, nil
	}
	if refused, hint := l.member.checkQuorumWithout(ctx, req.ID); refused != "" {
		return peers.Answer{Refused: refused, Hint: hint}, nil
	}
	return peers.Answer{}, l.o.Raft.Demote(ctx, req.ID)
}

// transfer gives the leadership to the node req.ID, or to any other node if that is "".
func (l *Leader) transfer(ctx context.Context, req peers.Request) (peers.Answer, error) {
	if req.ID == l.o.Self.ID {
		return peers.Answer{}, nil // the target has become the leader meanwhile
	}
	if !l.o.Peers.OtherVoter(l.o.Self.ID) {
		return peers.Answer{
			Refused: "there is no other voter to transfer leadership to", Hint: "`botnode node list` shows the voters",
		}, nil
	}
	return refuseUnfit(l.o.Raft.TransferLeadership(ctx, req.ID))
}

// refuseUnfit turns an error about a node that can't take a role into a refusal. Other errors are returned unchanged.
func refuseUnfit(err error) (peers.Answer, error) {
	var hint string
	switch {
	case errors.Is(err, consensus.ErrBehind):
		hint = "retry when the node has caught up; `botnode status` shows its progress"
	case errors.Is(err, consensus.ErrUnreachable):
		hint = "start the node or check its network; `botnode node list` shows which nodes are up"
	case errors.Is(err, consensus.ErrNotVoter):
		hint = "make the node a voter first with `botnode node promote`"
	default:
		return peers.Answer{}, err
	}
	return peers.Answer{Refused: err.Error(), Hint: hint}, nil
}

// remove removes a node from the cluster.
func (l *Leader) remove(ctx context.Context, req peers.Request) (peers.Answer, error) {
	id := req.ID
	member := l.o.Peers.IsMember(id)
	registered := false // still true if an earlier removal was interrupted
	l.o.State.View(func(s *fsm.State) {
		_, registered = s.Node(id)
		_, trusted := s.Trust().Member(id)
		registered = registered || trusted
	})
	if !member && !registered {
		return peers.Answer{Refused: errs.ErrUnknownNode.Error(), Hint: "see `botnode node list` for node ids"}, nil
	}
	if member {
		if refused, hint := l.member.checkQuorumWithout(ctx, id); refused != "" {
			return peers.Answer{Refused: refused, Hint: hint}, nil
		}
		if err := l.o.Raft.Remove(ctx, id); err != nil {
			return peers.Answer{}, err
		}
	}
	res, err := l.o.State.Propose(ctx, &fsm.Forget{ID: id})
	l.o.Gossip.Forget(id)
	if err == nil && res.Code == fsm.StaleGeneration && l.o.Keys.Enabled() { // its certificate isn't revoked yet
		return peers.Answer{Refused: res.Msg, Hint: "remove the node again"}, nil
	}
	return peers.Answer{}, err
}
