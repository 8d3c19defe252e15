package fsm

// ReportSlowDisk records whether the disk of a node's log is slow: see State.HasSlowDisk.
//
// Guard: the process is the node's newest, and is up. If a late repeat brings back an old report, the node sends the
// right one again.
type ReportSlowDisk struct {
	Node   NodeRef
	IsSlow bool
}

func (c *ReportSlowDisk) wire(x codec) {
	x.ref(&c.Node)
	x.bool(&c.IsSlow)
}

func (c *ReportSlowDisk) apply(s *State) Result {
	n := s.node(c.Node)
	if n == nil {
		return noNode
	}
	if n.HasSlowDisk != c.IsSlow {
		n.HasSlowDisk = c.IsSlow
		s.reconcileConsumers() // a fail-back that has begun may have lost its target
	}
	return Result{}
}

// HasSlowDisk reports whether a node has found its disk slow, and hasn't had it quick for long since. The fault is the
// machine's, so it outlasts the node's process.
func (s *State) HasSlowDisk(id string) bool {
	n := s.nodes[id]
	return n != nil && n.HasSlowDisk
}
