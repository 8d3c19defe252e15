package fsm

import "slices"

// Yield passes an entry from an earlier owner of its shard to the present owner. The entry's runner proposes it while
// none of the entry's handlers is running. So a planned move of a shard has to wait only for the handlers that are
// running.
//
// Guard: the same as for Fail. Effect: the shard's owner becomes the entry's runner. That counts as an attempt if a
// handler has begun.
//
// If there is no other owner to take the entry any more, the entry stays with its runner, and that too counts as an
// attempt. The count has to change then, because a runner that has proposed a Yield doesn't start the entry until it
// sees the entry change.
type Yield struct {
	Bot               string
	Shard             ShardKey
	Pos               uint64
	Runner            NodeRef
	Attempts, Retries uint32
	Begun             bool
}

func (c *Yield) wire(x codec) {
	x.string(&c.Bot)
	x.shard(&c.Shard)
	x.uint(&c.Pos)
	x.ref(&c.Runner)
	x.uint(&c.Attempts)
	x.uint(&c.Retries)
	x.bool(&c.Begun)
}

func (c *Yield) apply(s *State) Result {
	b, sh, e, res := s.pendingEntry(c.Bot, c.Shard, c.Pos)
	if e == nil {
		return res
	}
	if e.Runner != c.Runner || e.Attempts != c.Attempts || e.Retries != c.Retries {
		return Result{Code: Old, Epoch: sh.Epoch}
	}
	next := *e
	next.Alone = false
	if s.MayYield(e) {
		next.Runner = sh.Owner
	}
	if c.Begun || next.Runner == e.Runner {
		next.Attempts++
	}
	b.journal.replace(s, sh, e, &next)
	return sh.ok()
}

// MayYield reports whether the owner of an entry's shard is another process than the entry's runner, and can run the
// entry.
func (s *State) MayYield(e *Entry) bool {
	_, sh, _ := s.shard(e.Bot, e.Shard)
	return sh != nil && !sh.Owner.None() && sh.Owner != e.Runner && s.Allows(new(Yield)) && !s.OwnerLacksHandler(e)
}

// OwnerLacksHandler reports whether the program of the shard's owner has dropped one of an entry's handlers.
func (s *State) OwnerLacksHandler(e *Entry) bool {
	b, sh, _ := s.shard(e.Bot, e.Shard)
	if sh == nil || sh.Owner.None() {
		return false
	}
	had := s.handlersOf(e.Runner, b)[e.Type]
	has := s.handlersOf(sh.Owner, b)[e.Type]
	return slices.ContainsFunc(e.Handlers, func(name string) bool {
		return slices.Contains(had, name) && !slices.Contains(has, name)
	})
}

// countRunner changes the number of a runner's pending entries in Shard.runners.
func (sh *Shard) countRunner(ref NodeRef, by int) {
	if sh.runners == nil {
		sh.runners = make(map[NodeRef]int)
	}
	sh.runners[ref] += by
	if sh.runners[ref] == 0 {
		delete(sh.runners, ref)
	}
}

// RunBy returns how many pending entries of a shard ref may run.
func (sh *Shard) RunBy(ref NodeRef) int { return sh.runners[ref] }

// OtherRunners returns the runners of a shard's pending entries, in order, except for the shard's living owner. The
// zero NodeRef among them stands for processes that are down.
func (sh *Shard) OtherRunners() (others []NodeRef) {
	for ref := range sh.runners {
		if ref != sh.Owner || ref.None() {
			others = append(others, ref)
		}
	}
	slices.SortFunc(others, compareRefs)
	return others
}
