package fsm

// Port is the first fixed port on which a worker listens. The status names it, and the leader takes it for a
// reason to return the worker to its home node.
type Port struct {
	// Copy is the id of the last copy that has listened, and Number is its port.
	Copy, Number uint64
	// Node is the id of the node on which others probably look for the port: the last home node on which the worker
	// has listened, or else the first node. It is "" under `botnode run`, whose machine isn't its node's.
	Node string
}

// ReportPort records that a copy of the worker listens on a port.
//
// Guard: the copy is the main consumer's active one.
type ReportPort struct {
	Bot        string
	ID, Number uint64
}

func (c *ReportPort) wire(x codec) {
	x.string(&c.Bot)
	x.uint(&c.ID)
	x.uint(&c.Number)
}

func (c *ReportPort) apply(s *State) Result {
	return s.changeWorker(c.Bot, func(b *Bot) Result {
		main, _ := b.Consumer(WorkerConsumer)
		active, found := main.Active()
		if !found || active.ID != c.ID {
			return noCopy
		}
		port := &b.Home.Port
		port.Copy = c.ID
		port.Number = c.Number
		placement, _ := ParsePlacement(b.Config.Placement) // a placement that can't be parsed prefers no node
		isAtHome := len(placement.Prefer) > 0 && placement.Group(active.Node.ID) == 0
		if node := b.nodeOf(&active).Node.ID; isAtHome || port.Node == "" || node == "" {
			port.Node = node
		}
		return Result{}
	})
}
