package cache

import (
	"encoding/binary"
	"math"
)

// sweep is the progress in applying a changed policy to the objects of a kind, which happens in steps of bounded work.
// First a walk over all objects drops those that the policy rejects, and adds the rest to the write order. Then the
// oldest objects are evicted. Writes evict nothing of the kind until the sweep ends.
type sweep struct {
	active bool
	walked bool // the walk is over, only eviction is left
	at     key  // next key of the walk
}

// firstSteps is how many objects SetPolicies looks at by itself, so that the
// caches of a small bot follow a change at once.
const firstSteps = 1000

// SetPolicies changes the policies. New writes follow them at once. Cached objects follow in steps (see Sweep), and
// this call does the first step.
func (c *Cache) SetPolicies(p Policies) { c.by.setPolicies(p, firstSteps) }

// setPolicies is SetPolicies with another size of its first step.
func (c *writer) setPolicies(p Policies, first int) {
	for i := range c.tables {
		c.setPolicy(&c.tables[i], p[i])
	}
	c.Sweep(first)
}

// setPolicy changes the policy of one kind, and begins the sweep that the change needs, if any.
func (c *writer) setPolicy(t *table, p Policy) {
	old := t.policy
	t.policy = p
	if old.equal(p) {
		return
	}
	if p.Mode != Bounded || old.Mode != Bounded {
		t.order = tree[uint64]{}
	}
	s := t.sweep
	becomesBounded := p.Mode == Bounded && old.Mode != Bounded
	hasNewFilter := p.Filter != nil && p.Filter.String() != old.Filter.String()
	// A walk builds the write order and applies the filter. If an unfinished walk is still needed, it begins again.
	usesWalk := p.Mode == Bounded || p.Filter != nil
	walkUnfinished := s.active && !s.walked && usesWalk
	switch {
	case t.recs.len() == 0:
		s = sweep{}
	case p.Mode == Off, becomesBounded, hasNewFilter, walkUnfinished:
		s = sweep{active: true}
	case p.exceeded(t.recs.len(), t.bytes):
		s = sweep{active: true, walked: true}
	default:
		s = sweep{}
	}
	c.setSweep(t, s)
}

// Sweeping reports whether there is anything for Sweep to do.
func (c *Cache) Sweeping() bool {
	for i := range c.tables {
		if c.tables[i].sweep.active {
			return true
		}
	}
	return false
}

// Sweep continues applying changed policies: it looks at the next objects, and drops those that the policies reject.
// The parameter most limits how many objects it looks at.
func (c *Cache) Sweep(most int) {
	for i := range c.tables {
		if t := &c.tables[i]; t.sweep.active && most > 0 {
			most -= c.by.sweepStep(t, most)
		}
	}
}

// sweepStep advances one kind's sweep, and returns how many objects it looked at. The parameter most limits that
// number.
func (c *writer) sweepStep(t *table, most int) int {
	s := t.sweep
	done := 0
	if !s.walked {
		done = c.walk(t, &s, most)
	}
	for s.walked && done < most && t.exceeds() {
		c.discard(t, t.oldest())
		done++
	}
	if s.walked && !t.exceeds() {
		s = sweep{}
	}
	c.setSweep(t, s)
	return done
}

// walk does a step of a sweep's first half, the walk over all objects. It returns how many objects it looked at.
func (c *writer) walk(t *table, s *sweep, most int) int {
	type object struct {
		k    key
		seq  uint64
		json []byte
	}
	var objects []object
	t.recs.ascend(s.at, func(k key, r rec) bool {
		objects = append(objects, object{k, r.seq, r.json()})
		return len(objects) < most
	})
	for _, o := range objects {
		switch {
		case t.policy.Mode == Off || !c.admits(t, o.k, o.json):
			c.discard(t, o.k)
		case t.policy.Mode == Bounded:
			t.order.set(key{o.seq, o.k.a}, o.k.b)
		}
	}
	s.walked = len(objects) < most
	if n := len(objects); n > 0 {
		s.at = objects[n-1].k.next()
		s.walked = s.walked || s.at == key{}
	}
	return len(objects)
}

// next returns the key after k, wrapping around to zero.
func (k key) next() key {
	if k.b < math.MaxUint64 {
		return key{k.a, k.b + 1}
	}
	return key{k.a + 1, 0} // zero after the last of all
}

// exceeds reports whether the kind is over its bounds and has an object to evict.
func (t *table) exceeds() bool { return t.policy.exceeded(t.recs.len(), t.bytes) && t.order.len() > 0 }

// discard drops an object because of the policy.
func (c *writer) discard(t *table, k key) {
	if t.recs.has(k) {
		c.drop(t.kind, k)
		t.evicted++
	}
}

// setSweep stores a sweep's progress. That is part of the state, since it decides what later steps
// drop.
func (c *writer) setSweep(t *table, s sweep) {
	k := key{uint64(t.kind), 0}
	if t.sweep.active {
		c.unhash(tagSweep, k, t.sweep.encode())
	}
	t.sweep = s
	if s.active {
		c.hash(tagSweep, k, s.encode())
	}
}

// encode returns a sweep's bytes in digests and snapshots.
func (s sweep) encode() string {
	b := []byte{0}
	if s.walked {
		b[0] = 1
	}
	return string(binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, s.at.a), s.at.b))
}

// decodeSweep is the inverse of encode for a sweep that is active.
func decodeSweep(val string) (sweep, bool) {
	if len(val) != 17 || val[0] > 1 {
		return sweep{}, false
	}
	b := []byte(val[1:])
	next := key{binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[8:])}
	return sweep{active: true, walked: val[0] == 1, at: next}, true
}
