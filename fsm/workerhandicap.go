package fsm

import "slices"

// A node may live, and yet be a bad place for a worker. Copies then leave that node as they leave one that drains,
// provided that a better node can run them.

// handicap says how badly a worker would do on a node.
type handicap uint8

// The handicaps, from the least to the worst.
const (
	noHandicap handicap = iota
	cannotWrite
	cannotAnswer
)

func (s *State) handicapOf(n WorkerNode) handicap {
	switch {
	case s.LacksDiscord(n.Node):
		return cannotAnswer
	case n.DiskIsFull:
		return cannotWrite
	}
	return noHandicap
}

// WrittenFiles returns the state files that the program has written, and would lack on any other node.
func (f *Folder) WrittenFiles() []string {
	return slices.DeleteFunc(slices.Clone(f.StateFiles), func(path string) bool { return path == DotEnv })
}

// leavesHandicap reports whether a copy has to run elsewhere because of its node's handicap. It stays if the program
// has data there that isn't replicated: failures are better than a start without that data.
func (x reconciler) leavesHandicap(cp *Copy) bool {
	n := x.b.nodeOf(cp)
	here := x.s.handicapOf(n)
	if here == noHandicap || !x.isWorker() || len(n.WrittenFiles()) > 0 {
		return false
	}
	return nil != x.find(func(other *Copy) bool {
		there := x.b.nodeOf(other)
		isBetter := there.Supervisor != 0 && x.s.handicapOf(there) < here // nothing is known of a `botnode run`
		mayWork := other.State == CopyActive || (other.State < CopyActive && !there.hasFailedToTakeOver)
		return isBetter && mayWork && x.mayStart(other)
	})
}

// LeavesToReachDiscord reports whether a copy has to run elsewhere because its node lacks Discord.
func (s *State) LeavesToReachDiscord(b *Bot, c *Consumer, cp *Copy) bool {
	return s.LacksDiscord(cp.Node) && newReconciler(s, b, c).leavesHandicap(cp)
}

// noteFailedTakeover is called when a copy has failed soon after its start. The program may work only on the node with
// the handicap, so it runs there again once it has failed on all other nodes.
func (w *Worker) noteFailedTakeover(s *State, failed *Copy) {
	hasHandicap := func(n WorkerNode) bool { return s.handicapOf(n) != noHandicap }
	if n := w.nodeOf(failed); n.Supervisor != 0 && slices.ContainsFunc(w.WorkerNodes(), hasHandicap) {
		n.hasFailedToTakeOver = true
		w.workerNodes[n.Node.ID] = n
	}
}

// forgetFailedTakeovers gives each node another try, after a handicap has come or gone.
func (w *Worker) forgetFailedTakeovers() {
	for id, n := range w.workerNodes {
		n.hasFailedToTakeOver = false
		w.workerNodes[id] = n
	}
}

// ServingNodes returns the node of each active copy of the worker and its parts.
func (cs *consumers) ServingNodes() (nodes []NodeRef) {
	for _, c := range cs.ofWorker {
		if active, ok := c.Active(); ok {
			nodes = append(nodes, active.Node)
		}
	}
	return nodes
}
