// Package admit decides who is in this node's cluster, and who votes there.
package admit

import (
	"cmp"
	"context"
	"fmt"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node/peers"
)

// Admit answers a request to join.
func (g *Gate) Admit(ctx context.Context, req peers.Request) (peers.Answer, error) {
	if g.closed.Load() {
		return refuseStopping(), nil
	}
	if !g.o.Joins.TryLock() {
		if g.o.Identity.Joining() != "" {
			return refuse(membership.DecideJoinRequest(g.joinState(req))), nil
		}
		return peers.Answer{Refused: "this node is busy with another join", Retryable: true}, nil
	}
	defer g.o.Joins.Unlock()
	d := membership.DecideJoinRequest(g.joinState(req))
	switch d.Action {
	case membership.Refuse:
		return refuse(d), nil
	case membership.ForwardToLeader:
		if req.Forwarded {
			return peers.Answer{Refused: membership.ErrJoinNoLeader.Error(), Retryable: true}, nil
		}
		req.Forwarded = true
		a, err := g.o.Peers.Ask(ctx, d.Addr, req)
		if a.Refused != "" {
			return a, nil
		}
		return a, err
	case membership.BootstrapThenAdmit:
		if err := g.o.Founder.Found(); err != nil {
			return peers.Answer{}, err
		}
	}
	if err := g.o.Founder.Await(ctx); err != nil {
		return peers.Answer{}, err
	}
	g.o.Rules.Lock()
	defer g.o.Rules.Unlock()
	if g.closed.Load() {
		return refuseStopping(), nil
	}
	rules := uint64(0)
	g.o.State.View(func(s *fsm.State) { rules = s.Rules })
	if knows(req) < rules {
		return refuseOlder(req, rules), nil
	}
	if req.Prepare {
		return peers.Answer{ClusterID: g.o.Cluster.Get(), Rules: rules}, nil
	}
	if owner, taken := taken(g.o.Raft.Servers(), req); taken {
		return refuseTaken(req.ID, owner), nil
	}
	if err := g.addServer(ctx, req); err != nil {
		return peers.Answer{}, err
	}
	g.o.Log.Info("admitted node", zap.String("joiner", req.ID), zap.String("addr", req.Addr))
	return peers.Answer{ClusterID: g.o.Cluster.Get(), Index: g.o.Raft.CommitIndex()}, nil
}

func refuseStopping() peers.Answer {
	return peers.Answer{
		Refused: "this node is stopping, and admits nobody", Retryable: true,
		Hint: "join another node of the cluster, or this one once it runs again",
	}
}

func refuse(d membership.Decision) peers.Answer {
	return peers.Answer{Refused: d.Reason.Error(), Hint: d.Hint, Retryable: d.Retryable}
}

func (g *Gate) joinState(req peers.Request) membership.JoinState {
	l := g.o.Raft.Leader()
	_, established := g.o.Raft.Established()
	s := membership.JoinState{
		SelfID: g.o.ID, SelfAddr: g.o.Addr(), ClusterID: g.o.Cluster.Get(),
		Leads: established, JoinerID: req.ID, JoinerAddr: req.Addr,
		JoinerIncarnation: req.Incarnation, JoinerClusterID: req.ClusterID, Joining: g.o.Identity.Joining(),
	}
	if l.Known && l.ID != g.o.ID {
		s.LeaderAddr, _ = g.o.Peers.AddrOf(l.ID)
	}
	if m, ok := g.o.Members.Lookup(req.ID); ok && m.Status == membership.Alive {
		s.Twin, s.TwinAddr, s.TwinIncarnation = true, m.ClusterAddr, m.Incarnation
	}
	return s
}

// taken reports whether a joiner without a cluster uses the id of a voter at another address. That is
// usually a second process, not the voter after the loss of its disk. Admitting it would take away the
// voter's vote.
func taken(servers []consensus.Server, req peers.Request) (addr string, yes bool) {
	for _, s := range servers {
		if s.ID == req.ID && s.Voter && s.Addr != req.Addr && req.ClusterID == "" {
			return s.Addr, true
		}
	}
	return "", false
}

// Taken returns an error if id belongs to a voter that may come back. addr is the new machine's
// address, and cluster the cluster that it already belongs to, or "".
func (g *Gate) Taken(id, addr, cluster string) error {
	owner, taken := taken(g.o.Raft.Servers(), peers.Request{ID: id, Addr: addr, ClusterID: cluster})
	if !taken {
		return nil
	}
	a := refuseTaken(id, owner)
	return admin.WithHint(fmt.Errorf("%w: %s", admin.ErrRefused, a.Refused), a.Hint)
}

func refuseTaken(id, owner string) peers.Answer {
	return peers.Answer{
		Refused: fmt.Sprintf("the id %s belongs to a voter at %s, which is down and may come back", id, owner),
		Hint:    "join under another --id, or `botnode node remove " + id + "` first if that node is gone for good",
	}
}

// unsaidRules are the rules assumed for a joiner that reports none. Only early versions report none,
// and all of them know these rules.
const unsaidRules = 2

// knows returns the newest rules that a joiner knows.
func knows(req peers.Request) uint64 { return cmp.Or(req.Rules, unsaidRules) }

// refuseOlder refuses a joiner that doesn't know the rules in force. It would stop at
// the first entry or snapshot that uses them, and still count for the quorum.
func refuseOlder(req peers.Request, rules uint64) peers.Answer {
	return peers.Answer{
		Refused: fmt.Sprintf("%s runs an older version than the cluster: it knows rules %d, and rules %d are in force", req.ID, knows(req), rules),
		Hint:    "start " + req.ID + " with the version that the others run, or a newer one (`botnode node list` shows theirs), and join again",
	}
}

// addServer adds a joiner as a non-voter. If its id is already in the configuration, that server has
// lost its log and must not keep its vote.
func (g *Gate) addServer(ctx context.Context, req peers.Request) error {
	for _, s := range g.o.Raft.Servers() {
		var err error
		switch {
		case s.ID == req.ID:
			err = g.o.Raft.Remove(ctx, req.ID)
		case s.Addr == req.Addr: // the joiner has that address now
			err = peers.Displace(ctx, g.o.Raft, s)
		}
		if err != nil {
			return err
		}
	}
	return g.o.Raft.AddNonvoter(ctx, req.ID, req.Addr)
}

// Expel removes a node from the cluster.
func (g *Gate) Expel(ctx context.Context, req peers.Request) (peers.Answer, error) {
	id := req.ID
	member := g.o.Peers.IsMember(id)
	registered := false // stays true after an interrupted removal
	g.o.State.View(func(s *fsm.State) {
		_, registered = s.Node(id)
		_, trusted := s.Trust().Member(id)
		registered = registered || trusted
	})
	if !member && !registered {
		return peers.Answer{Refused: admin.ErrUnknownNode.Error(), Hint: "`botnode node list` shows the nodes"}, nil
	}
	if member {
		if refused, hint := g.Remainder(ctx, id); refused != "" {
			return peers.Answer{Refused: refused, Hint: hint}, nil
		}
		if err := g.o.Raft.Remove(ctx, id); err != nil {
			return peers.Answer{}, err
		}
	}
	_, err := g.o.State.Propose(ctx, &fsm.Forget{ID: id})
	g.o.Members.Forget(id)
	return peers.Answer{}, err
}
