package fsm

// LockState is who holds a named lock.
type LockState struct {
	Holder NodeRef
	// Fence rises with every acquisition of any lock of the bot. If two processes both think that they hold a lock, the
	// one with the higher fence is right. A later generation has higher fences: see fenceFrom.
	Fence uint64
}

// fenceFrom is the number above which a generation's fences begin, so that no fence repeats after a
// restore.
func fenceFrom(generation uint64) uint64 { return (generation - 1) << 32 }

// Lock acquires a named lock of a bot for a process.
//
// Guard: the process is up and the lock is free. A late repeat may acquire the lock again after its
// release; a node releases any lock that it holds but doesn't want.
type Lock struct {
	Bot  string
	Name string
	Node NodeRef
}

func (c *Lock) wire(x codec) {
	x.string(&c.Bot)
	x.string(&c.Name)
	x.ref(&c.Node)
}

func (c *Lock) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	if len(c.Name) == 0 || len(c.Name) > MaxKey {
		return refused("lock name must be 1 to 512 bytes long")
	}
	if s.node(c.Node) == nil {
		return noNode
	}
	if l, held := b.locks[c.Name]; held {
		if l.Holder == c.Node {
			return Result{Version: l.Fence}
		}
		return Result{Code: Conflict, Version: l.Fence, Msg: "the lock is held by " + l.Holder.ID}
	}
	b.fence = max(b.fence, fenceFrom(s.Generation))
	b.fence++
	b.locks[c.Name] = LockState{Holder: c.Node, Fence: b.fence}
	return Result{Version: b.fence}
}

// Unlock releases a named lock.
//
// Guard: the lock is held with this fence.
type Unlock struct {
	Bot   string
	Name  string
	Fence uint64
}

func (c *Unlock) wire(x codec) {
	x.string(&c.Bot)
	x.string(&c.Name)
	x.uint(&c.Fence)
}

func (c *Unlock) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	if l, held := b.locks[c.Name]; !held || l.Fence != c.Fence {
		return Result{Code: Old}
	}
	delete(b.locks, c.Name)
	return Result{}
}

// unlock releases the locks whose holder satisfies gone.
func (b *Bot) unlock(gone func(NodeRef) bool) {
	for name, l := range b.locks {
		if gone(l.Holder) {
			delete(b.locks, name)
		}
	}
}

// LockHolder returns who holds a lock.
func (b *Bot) LockHolder(name string) (l LockState, held bool) {
	l, held = b.locks[name]
	return l, held
}

// Locks calls f with every lock that is held, in the order of the names.
func (b *Bot) Locks(f func(name string, l LockState)) {
	for _, name := range sortedNames(b.locks) {
		f(name, b.locks[name])
	}
}
