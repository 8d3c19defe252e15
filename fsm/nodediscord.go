package fsm

import "slices"

// ReportDiscord records whether a node lacks Discord: see State.LacksDiscord.
//
// Guard: the process is the node's newest, and is up. If a late repeat brings back an old report, the node sends the
// right one again.
type ReportDiscord struct {
	Node      NodeRef
	IsLacking bool
}

func (c *ReportDiscord) wire(x codec) {
	x.ref(&c.Node)
	x.bool(&c.IsLacking)
}

func (c *ReportDiscord) apply(s *State) Result {
	n := s.node(c.Node)
	if n == nil {
		return noNode
	}
	if n.LacksDiscord == c.IsLacking {
		return Result{}
	}
	n.LacksDiscord = c.IsLacking
	for _, b := range s.bots {
		b.forgetFailedTakeovers()
	}
	s.reconcileConsumers()
	return Result{}
}

// LacksDiscord reports whether a node has lost Discord's API while another node had it, and hasn't had it back for
// long. An outage of Discord doesn't make it true. The fault is the machine's, so it outlasts the node's process.
func (s *State) LacksDiscord(node NodeRef) bool {
	n := s.nodes[node.ID]
	return n != nil && n.LacksDiscord
}

// NodesWithDiscord returns the ids of the nodes that are up and don't lack Discord, sorted.
func (s *State) NodesWithDiscord() []string {
	return slices.DeleteFunc(s.Nodes(), func(id string) bool { return !s.nodes[id].Up || s.nodes[id].LacksDiscord })
}

// anyLacksDiscord reports whether LacksDiscord is true of some node.
func (s *State) anyLacksDiscord() bool {
	return slices.ContainsFunc(sortedValues(s.nodes), func(n *Node) bool { return n.LacksDiscord })
}

func (s *State) wireLackOfDiscord(x codec) {
	for _, n := range sortedValues(s.nodes) {
		x.bool(&n.LacksDiscord)
	}
}
