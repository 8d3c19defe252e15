package fsm

// MarkOutdated records whether a node is outdated: see State.IsOutdated. The command that deploys a bot in Go decides
// that, since only it can compare the hosts' variables. So the state has nothing that is derived from a secret.
//
// Guard: the node has registered at some time. It needn't be up.
type MarkOutdated struct {
	ID string
	On bool
}

func (c *MarkOutdated) wire(x codec) {
	x.string(&c.ID)
	x.bool(&c.On)
}

func (c *MarkOutdated) apply(s *State) Result {
	n := s.nodes[c.ID]
	if n == nil {
		return noNode
	}
	n.Outdated = c.On
	if c.On {
		s.unpin(c.ID)
	}
	return Result{}
}

// IsOutdated reports whether a node's host has missed a change of the bot's build or variables. That outlasts the
// node's process.
func (s *State) IsOutdated(id string) bool {
	n := s.nodes[id]
	return n != nil && n.Outdated
}
