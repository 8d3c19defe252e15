package protocol

import (
	"cmp"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
)

// The state starts a worker on the first offer that it gets. When all nodes start together, as after an outage, the
// quickest node would get the worker, and its return home would cost a second start. So the other nodes hold their
// first offers back for a moment. A failover never waits for this, since a running node has made its offer.

// homeWait is how long a node that has just started leaves the worker to the nodes that its placement prefers.
const homeWait = 5 * time.Second

// awaitsHome reports whether the supervisor has yet to leave the start of the worker to a preferred node.
func (s *Supervisor) awaitsHome(state *fsm.State) bool {
	h := s.host
	s.awaitsHomeUntil = cmp.Or(s.awaitsHomeUntil, h.at.Now+homeWait)
	if h.at.Now >= s.awaitsHomeUntil {
		return false
	}
	b := state.Bot(s.ref.Bot)
	// After a power cut the state still has the copies of processes that are gone.
	runsNow := func(cp *fsm.Copy) bool { return cp.State > fsm.CopyOffered && h.isAlive(cp.Node) }
	if s.isRemote() || !hasServedBefore(b) || b.AnyWorkerCopy(runsNow) || !prefersAnother(state, b, h.Self.ID) {
		s.awaitsHomeUntil = h.at.Now
	}
	return !h.due(s.awaitsHomeUntil)
}

// hasServedBefore is false for a new bot, which has to start where its files are.
func hasServedBefore(b *fsm.Bot) (hasServed bool) {
	b.WorkerConsumers(func(c *fsm.Consumer) { hasServed = hasServed || c.Supervisor != 0 })
	return hasServed
}

// prefersAnother reports whether a bot's placement prefers a node of the cluster, which doesn't drain, to a given one.
func prefersAnother(state *fsm.State, b *fsm.Bot, id string) bool {
	placement, _ := fsm.ParsePlacement(b.Config.Placement) // a placement that can't be parsed prefers no node
	return slices.ContainsFunc(placement.Names(), func(other string) bool {
		node, isKnown := state.Node(other)
		return isKnown && !node.Draining && placement.Group(other) < placement.Group(id)
	})
}

// isAlive reports whether a node's process is known to be alive.
func (h *Host) isAlive(node fsm.NodeRef) bool {
	return node == h.Self || (h.IsLinked != nil && h.IsLinked(node))
}
