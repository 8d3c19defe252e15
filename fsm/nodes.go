package fsm

// Init gives a new cluster its id. It is the first command of a log.
type Init struct{ ClusterID string }

func (c *Init) wire(x codec) { x.string(&c.ClusterID) }

func (c *Init) apply(s *State) Result {
	if s.ClusterID != "" && s.ClusterID != c.ClusterID {
		return refused("the cluster is already initialized with a different id")
	}
	s.ClusterID = c.ClusterID
	return Result{}
}

// Up registers a new process of a node.
//
// Guard: the process's incarnation is higher than the node's last incarnation in this generation. The first incarnation
// is 1. Effect: the node is up. The shards and entries of its older processes are unassigned, and the pins to the node
// are removed.
type Up struct {
	Node NodeRef
	// Weight is the node's relative share of the shards. A node of weight 0 gets a shard only if no
	// other node can have it.
	Weight uint32
	// MaxShards bounds the shards that the node is given; 0 is no bound.
	MaxShards uint32
}

func (c *Up) wire(x codec) {
	x.ref(&c.Node)
	x.uint(&c.Weight)
	x.uint(&c.MaxShards)
}

func (c *Up) apply(s *State) Result {
	if c.Node.None() {
		return refused("node id is required")
	}
	n := s.nodes[c.Node.ID]
	if n == nil {
		s.nodes[c.Node.ID] = &Node{Inc: c.Node.Inc, Up: true, Weight: c.Weight, MaxShards: c.MaxShards}
		s.dropOldHandlers(c.Node)
		return Result{}
	}
	if n.Inc == c.Node.Inc && n.Up {
		return Result{}
	}
	if c.Node.Inc <= n.Inc {
		return Result{Code: Refused, Version: n.Inc, Msg: "a newer process with this node id has started"}
	}
	s.release(NodeRef{ID: c.Node.ID, Inc: n.Inc})
	n.Inc = c.Node.Inc
	n.Up = true
	n.Enlisted = false
	n.Weight = c.Weight
	n.MaxShards = c.MaxShards
	s.dropOldHandlers(c.Node)
	return Result{}
}

// Down records that a node's process is dead.
//
// Guard: the process is the node's newest. Effect: the node is not up, its shards and entries are unassigned, and the
// pins to it are removed.
type Down struct{ Node NodeRef }

func (c *Down) wire(x codec) { x.ref(&c.Node) }

func (c *Down) apply(s *State) Result {
	n := s.nodes[c.Node.ID]
	if n == nil || n.Inc != c.Node.Inc {
		return refused("the node is unknown, or has restarted since the request was made")
	}
	n.Up = false
	n.Enlisted = false
	s.release(c.Node)
	return Result{}
}

// release takes pins, shards, entries and locks from a node's newest process, which is gone.
func (s *State) release(ref NodeRef) {
	s.unpin(ref.ID)
	for _, name := range s.BotNames() {
		b := s.bots[name]
		for _, sh := range b.sortedShards() {
			if sh.Owner == ref {
				sh.Owner = NodeRef{}
				sh.From = ref
				s.changes.touch(b.Name, sh.Key)
			}
			b.reassign(s, sh, nil, func(e *Entry) (NodeRef, bool) { return NodeRef{}, e.Runner == ref })
		}
		b.unlock(func(holder NodeRef) bool { return holder == ref })
		b.dropCopies(s, func(node NodeRef) bool { return node == ref }, reasonNodeEnded)
		b.dropUploads(ref)
	}
	s.reconcileConsumers()
}

// Enlist records that a process belongs to the cluster's current run. A run lasts from the bots' first start until the
// run's last process ends. If an enlisted process is alive, only some nodes have died. If none is, the whole cluster
// has just started.
//
// Guard: the process is the node's newest, and is up.
type Enlist struct{ Node NodeRef }

func (c *Enlist) wire(x codec) { x.ref(&c.Node) }

func (c *Enlist) apply(s *State) Result {
	n := s.node(c.Node)
	if n == nil {
		return noNode
	}
	n.Enlisted = true
	return Result{}
}

// Forget marks a node that has left the cluster as neither up nor draining, and revokes its
// certificates.
type Forget struct{ ID string }

func (c *Forget) wire(x codec) { x.string(&c.ID) }

func (c *Forget) apply(s *State) Result {
	trusted := s.trust.drop(c.ID)
	n := s.nodes[c.ID]
	switch {
	case n == nil && trusted:
		return Result{}
	case n == nil:
		return Result{Code: Old}
	}
	s.release(NodeRef{ID: c.ID, Inc: n.Inc})
	// The incarnation stays, or a process that was cut off could come back
	// under a number that was used before.
	n.Up = false
	n.Draining = false
	n.Outdated = false
	n.LacksDiscord = false
	n.HasSlowDisk = false
	n.Enlisted = false
	return Result{}
}

// Drain sets whether a node is to have no shards. Draining removes the pins to it.
type Drain struct {
	ID string
	On bool
}

func (c *Drain) wire(x codec) {
	x.string(&c.ID)
	x.bool(&c.On)
}

func (c *Drain) apply(s *State) Result {
	n := s.nodes[c.ID]
	if n == nil {
		return noNode
	}
	if c.On && !n.Draining && s.hasRules(rulesQuietDrain) {
		s.beginQuietWaitsAt(c.ID)
	}
	n.Draining = c.On
	if c.On {
		s.unpin(c.ID)
	}
	s.reconcileConsumers()
	return Result{}
}

// Renew starts a new generation after a restore or a recovery: earlier proposals are void, every
// shard is unassigned, and every node registers again.
//
// Guard: the generation is newer. Epochs continue from the restored state; the generation fences
// any number that repeats.
type Renew struct {
	Generation   uint64
	KeepSessions bool
}

func (c *Renew) wire(x codec) {
	x.uint(&c.Generation)
	x.bool(&c.KeepSessions)
}

func (c *Renew) apply(s *State) Result {
	if c.Generation == s.Generation {
		return Result{Code: Old}
	}
	if c.Generation < s.Generation {
		return refused(
			"this restore or recovery is outdated: the cluster has been restored or recovered again since")
	}
	s.Generation = c.Generation
	// A process that is still alive registers again under its old incarnation, and with its handlers.
	for _, n := range s.nodes {
		n.Up = false
		n.Inc = 0
		n.Outdated = false // a backup doesn't know what the hosts have now
		n.LacksDiscord = false
		n.HasSlowDisk = false
		n.Enlisted = false
	}
	clear(s.handlers)
	s.Leadership = Leadership{} // the terms may be those of another cluster
	for _, name := range s.BotNames() {
		b := s.bots[name]
		for key, p := range b.permits {
			p.Held = false
			b.permits[key] = p
		}
		b.HasForgottenPermit = false
		b.unlock(func(NodeRef) bool { return true })
		b.clients.drop(s, func(*ClientSession) bool { return true }) // positions may repeat
		b.renewConsumers()
		b.renewFiles(s)
		for _, sh := range b.sortedShards() {
			sh.Owner = NodeRef{}
			sh.From = NodeRef{}
			sh.WorkedAt = ""
			sh.Pin = ""
			sh.PinWhy = WhyNormal
			s.changes.touch(b.Name, sh.Key)
			if !c.KeepSessions {
				sh.forgetSession()
			}
			b.reassign(s, sh, nil, func(*Entry) (NodeRef, bool) { return NodeRef{}, true })
		}
	}
	return Result{}
}

// forgetSession makes the shard's next owner identify.
func (sh *Shard) forgetSession() {
	sh.SID = ""
	sh.URL = ""
	sh.Planned = false
	sh.setOwed(nil)
}
