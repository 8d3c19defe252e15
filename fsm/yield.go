package fsm

import "slices"

// Yield passes an entry from an earlier owner of its shard to the present one. The runner proposes it while none of the
// entry's handlers runs, so a planned move has to wait only for those that do.
//
// Guard: as Fail. Effect: the owner is the runner. It counts as an attempt if a handler has begun, or if the shard has
// no other owner any more: the runner starts nothing until the entry has changed.
type Yield struct {
	Bot               string
	Shard             ShardKey
	Pos               uint64
	Runner            NodeRef
	Attempts, Retries uint32
	Begun             bool
}

// Kind implements Command.
func (*Yield) Kind() Kind { return KindYield }

func (c *Yield) encode(w *writer) {
	w.string(c.Bot)
	w.shard(c.Shard)
	w.uint(c.Pos)
	w.ref(c.Runner)
	w.uint(uint64(c.Attempts))
	w.uint(uint64(c.Retries))
	w.bool(c.Begun)
}

func (c *Yield) decode(r *reader) {
	c.Bot, c.Shard, c.Pos, c.Runner = r.string(), r.shard(), r.uint(), r.ref()
	c.Attempts, c.Retries, c.Begun = r.uint32(), r.uint32(), r.bool()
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

// MayYield reports whether an entry's shard has another owner than its runner, which can run the entry.
func (s *State) MayYield(e *Entry) bool {
	_, sh, _ := s.shard(e.Bot, e.Shard)
	return sh != nil && !sh.Owner.None() && sh.Owner != e.Runner && s.Allows(KindYield) && !s.OwnerLacksHandler(e)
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

// countRunner keeps Shard.runners.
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

// OtherRunners returns the runners of a shard's entries but its living owner, in order. The zero value stands for
// processes that are down.
func (sh *Shard) OtherRunners() (others []NodeRef) {
	for ref := range sh.runners {
		if ref != sh.Owner || ref.None() {
			others = append(others, ref)
		}
	}
	slices.SortFunc(others, compareRefs)
	return others
}
