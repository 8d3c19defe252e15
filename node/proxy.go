package node

import (
	"errors"
	"fmt"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node/status"
	"github.com/botnode/botnode/proxy"
)

var _ proxy.Backend = (*Node)(nil)

// Why this node may not serve clients of the proxy.
var (
	errNotMember     = errors.New("the node has not joined a cluster yet")
	errNotFresh      = errors.New("the node has lost contact with the leader")
	errNotRegistered = errors.New("the node has not registered with the cluster yet")
	errDraining      = fmt.Errorf("%w: it is being drained", proxy.ErrLeaving)
	errStopping      = fmt.Errorf("%w: it is stopping", proxy.ErrLeaving)
)

// Serving implements proxy.Backend.
func (n *Node) Serving() error {
	switch {
	case n.ctx.Err() != nil || n.member.HandOvers() > 0:
		return errStopping
	case !n.Member():
		return errNotMember
	case !n.manager.Fresh():
		return errNotFresh
	case n.held() != nil:
		return errHeld
	}
	var registered, draining bool
	n.View(func(s *fsm.State) {
		me, ok := s.Node(n.o.ID)
		registered = ok && s.IsUp(n.self)
		draining = me.Draining
	})
	if !registered {
		return errNotRegistered
	}
	if draining {
		return errDraining
	}
	return nil
}

// LeadsAlone reports whether this node is its cluster's only voter, which no other node can replace.
func (n *Node) LeadsAlone() bool { return clusterView{n}.LeadsAlone() }

// MajorityStops reports whether a node that the majority needs has said that it stops, and no majority is back yet.
func (n *Node) MajorityStops(s *fsm.State) bool { return n.peers.MajorityStops(s) }

// IsLinked reports whether this node has a link to a process of another node.
func (n *Node) IsLinked(peer fsm.NodeRef) bool { return n.peers.Linked(peer) }

// Fresh implements proxy.Backend.
func (n *Node) Fresh() bool { return n.Member() && n.manager.Fresh() }

// MeasuresWorkers registers what tells the status about the workers' processes and supervisors that this node
// serves.
func (n *Node) MeasuresWorkers(usage func() status.CopyUsage, flags func() []status.Flags) {
	n.report.MeasuresWorkers(usage, flags)
}

// ServesProxy registers the node's proxy for the status: its listen address and its number of clients.
func (n *Node) ServesProxy(addr string, clients func() int) {
	n.report.ServesProxy(addr, clients)
}
