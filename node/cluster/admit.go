package cluster

import (
	"context"
	"fmt"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node/peers"
)

// admit answers another node's request to join. A follower forwards the request to the leader, and a node without a
// cluster bootstraps one first. The leader then checks the joiner, and adds it to Raft's configuration as a non-voter.
// A request with Prepare only asks for the cluster's id and rules.
func (m *Member) admit(ctx context.Context, req peers.Request) (peers.Answer, error) {
	if m.stopping.Load() {
		return refuseStopping(), nil
	}
	if !m.joinMu.TryLock() {
		if d := membership.DecideJoinRequest(m.joinState(req)); d.Action == membership.Refuse {
			return refuse(d), nil
		}
		return peers.Answer{Refused: "another join is in progress on this node", Retryable: true}, nil
	}
	defer m.joinMu.Unlock()
	d := membership.DecideJoinRequest(m.joinState(req))
	switch d.Action {
	case membership.Refuse:
		return refuse(d), nil
	case membership.ForwardToLeader:
		if req.Forwarded {
			return peers.Answer{Refused: membership.ErrJoinNoLeader.Error(), Retryable: true}, nil
		}
		req.Forwarded = true
		a, err := m.o.Peers.Ask(ctx, d.Addr, req)
		if a.Refused != "" {
			return a, nil
		}
		return a, err
	case membership.BootstrapThenAdmit:
		if err := m.bootstrap(); err != nil {
			return peers.Answer{}, err
		}
	}
	if err := m.awaitJoinable(ctx); err != nil {
		return peers.Answer{}, err
	}
	m.admissionMu.Lock()
	defer m.admissionMu.Unlock()
	if m.stopping.Load() {
		return refuseStopping(), nil
	}
	rules := uint64(0)
	m.o.State.View(func(s *fsm.State) { rules = s.Rules })
	if req.Rules < rules {
		return refuseOlder(req, rules), nil
	}
	if req.Prepare {
		return peers.Answer{ClusterID: m.o.ClusterID.Get(), Rules: rules}, nil
	}
	if owner, taken := idTaken(m.o.Raft.Servers(), req); taken {
		return refuseTaken(req.ID, owner), nil
	}
	if a, refused := m.refuseUnconfirmed(ctx, req); refused {
		return a, nil
	}
	if err := m.addServer(ctx, req); err != nil {
		return peers.Answer{}, err
	}
	m.o.Log.Info("admitted node", zap.String("joiner", req.ID), zap.String("addr", req.Addr))
	return peers.Answer{ClusterID: m.o.ClusterID.Get(), Index: m.o.Raft.CommitIndex()}, nil
}

func refuseStopping() peers.Answer {
	return peers.Answer{
		Refused: "this node is stopping and doesn't accept joins", Retryable: true,
		Hint: "join through another node of the cluster, or retry when this one is back up",
	}
}

func refuse(d membership.Decision) peers.Answer {
	return peers.Answer{Refused: d.Reason.Error(), Hint: d.Hint, Retryable: d.Retryable}
}

// joinState gathers what membership.DecideJoinRequest needs to know. A twin is a living node with the joiner's id.
func (m *Member) joinState(req peers.Request) membership.JoinState {
	l := m.o.Raft.Leader()
	_, established := m.o.Raft.Established()
	s := membership.JoinState{
		SelfID: m.o.Self.ID, SelfAddr: m.o.Transport.Addr(), ClusterID: m.o.ClusterID.Get(),
		Leads: established, JoinerID: req.ID, JoinerAddr: req.Addr,
		JoinerIncarnation: req.Incarnation, JoinerClusterID: req.ClusterID, Joining: m.o.Identity.Joining(),
	}
	if l.Known && l.ID != m.o.Self.ID {
		s.LeaderAddr, _ = m.o.Peers.AddrOf(l.ID)
	}
	if twin, ok := m.o.Gossip.Lookup(req.ID); ok && twin.Status == membership.Alive {
		s.Twin = true
		s.TwinAddr = twin.ClusterAddr
		s.TwinIncarnation = twin.Incarnation
	}
	return s
}

// idTaken reports whether a joiner without a cluster uses the id of a voter at another address. That is
// usually a second process, not the voter after the loss of its disk. Admitting it would take away the
// voter's vote.
func idTaken(servers []consensus.Server, req peers.Request) (addr string, yes bool) {
	for _, s := range servers {
		if s.ID == req.ID && s.Voter && s.Addr != req.Addr && req.ClusterID == "" {
			return s.Addr, true
		}
	}
	return "", false
}

func refuseTaken(id, owner string) peers.Answer {
	return peers.Answer{
		Refused: fmt.Sprintf("node id %s belongs to a voter at %s, which is down and may come back", id, owner),
		Hint: "join with a different --id, " +
			"or run `botnode node remove " + id + "` first if that node is permanently gone",
	}
}

// refuseOlder refuses a joiner that doesn't know the rules in force, which are the version of the cluster's data
// format. Such a joiner would stop at the first entry or snapshot that uses them, and still count for the quorum.
func refuseOlder(req peers.Request, rules uint64) peers.Answer {
	return peers.Answer{
		Refused: fmt.Sprintf("node %s runs an older version than the cluster: "+
			"its newest data format is rules version %d, but the cluster uses %d", req.ID, req.Rules, rules),
		Hint: "start " + req.ID + " with the cluster's botnode version or a newer one " +
			"(see `botnode node list`), and join again",
	}
}

// addServer adds a joiner as a non-voter. If its id is already in the configuration, that server has
// lost its log and must not keep its vote.
func (m *Member) addServer(ctx context.Context, req peers.Request) error {
	for _, s := range m.o.Raft.Servers() {
		var err error
		switch {
		case s.ID == req.ID:
			err = m.o.Raft.Remove(ctx, req.ID)
		case s.Addr == req.Addr: // the joiner has that address now
			err = peers.FreeAddr(ctx, m.o.Raft, s)
		}
		if err != nil {
			return err
		}
	}
	return m.o.Raft.AddNonvoter(ctx, req.ID, req.Addr)
}

// admissionTimeout bounds Close's wait for a join in progress.
const admissionTimeout = time.Second

// StopAdmitting refuses all later joins: a cluster that grows while its only voter stops would have no
// majority. It waits for a join in progress.
func (m *Member) StopAdmitting(ctx context.Context) {
	m.stopping.Store(true)
	bounded, cancel := context.WithTimeout(ctx, admissionTimeout)
	defer cancel()
	if pause.Until(bounded, m.admissionMu.TryLock) == nil {
		m.admissionMu.Unlock()
	}
}
