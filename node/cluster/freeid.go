package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node/peers"
)

// FreeID makes sure that a new machine may take a node id. It returns an error if id belongs to a node that runs, or to
// a voter that may come back. addr is the new machine's address, and cluster the cluster that the machine already
// belongs to, or "".
//
// A process that ended unseen, as in a power failure, is still up in the state, and would block the new machine's
// enrolment for good. FreeID has the leader record the end of that process.
func (m *Member) FreeID(ctx context.Context, id, addr, cluster string) error {
	const hint = "join with a different --id, or stop the other node first"
	var last fsm.Node
	m.o.State.View(func(s *fsm.State) { last, _ = s.Node(id) })
	if last.Up && m.reaches(id) {
		return errs.WithHint(fmt.Errorf("%w: a node with that id is up and running", errs.ErrRefused), hint)
	}
	if owner, taken := idTaken(m.o.Raft.Servers(), peers.Request{ID: id, Addr: addr, ClusterID: cluster}); taken {
		a := refuseTaken(id, owner)
		return errs.WithHint(fmt.Errorf("%w: %s", errs.ErrRefused, a.Refused), a.Hint)
	}
	if !last.Up {
		return nil
	}
	_, err := m.o.Peers.AskLeader(ctx, peers.Request{Kind: "down", ID: id, Incarnation: last.Inc})
	if err != nil {
		return errs.WithHint(err, hint)
	}
	return nil
}

// reaches reports whether a process of a node is this one, or answers on its link.
func (m *Member) reaches(id string) bool { return id == m.o.Self.ID || m.o.Peers.Links(id) }

var errMayRun = errors.New("a node with that id may still be running")

// markDown records the end of a process whose node nobody hears. It runs on the leader, because only the leader knows
// that it hasn't answered the process for so long that the process, if it lives after all, has stopped its workers.
// Gossip is asked too, since it also knows of a newer process of the node that has yet to register.
func (l *Leader) markDown(ctx context.Context, req peers.Request) (peers.Answer, error) {
	process := fsm.NodeRef{ID: req.ID, Inc: req.Incarnation}
	term, ok := l.established()
	if !ok {
		return peers.Answer{}, errs.ErrNoQuorum
	}
	seen, _ := l.o.Gossip.Lookup(req.ID)
	gossips := seen.Status == membership.Alive || seen.Status == membership.Suspect
	if gossips || l.member.reaches(req.ID) || !l.o.Manager.Unheard(process) {
		return peers.Answer{}, errMayRun
	}
	// If another process has registered meanwhile, the Down has no effect, and the enrolment is refused.
	return peers.Answer{}, l.proposeInTerm(ctx, term, &fsm.Down{Node: process})
}
