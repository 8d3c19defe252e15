package fsm

import "slices"

// CountSuperseded reports how many events of absences have only updated the cache of a worker's copy.
//
// Guard: the copy exists. A report that comes late or twice has no effect.
type CountSuperseded struct {
	ConsumerRef
	ID uint64
	// Total counts from the copy's start.
	Total uint64
}

// Kind implements Command.
func (*CountSuperseded) Kind() Kind { return KindCountSuperseded }

func (c *CountSuperseded) encode(w *writer) {
	c.ConsumerRef.encode(w)
	w.uint(c.ID)
	w.uint(c.Total)
}

func (c *CountSuperseded) decode(r *reader) {
	c.ConsumerRef.decode(r)
	c.ID = r.uint()
	c.Total = r.uint()
}

func (c *CountSuperseded) apply(s *State) Result {
	return c.change(s, func(b *Bot, consumer *Consumer) Result {
		cp := consumer.find(func(cp *Copy) bool { return cp.ID == c.ID })
		if cp == nil {
			return noCopy
		}
		raiseTotals(&cp.Superseded, &b.Superseded, c.Total)
		return Result{}
	})
}

// supersededCounts returns the counts of all bots and copies, in the order in which snapshots have them.
func (s *State) supersededCounts() (counts []*uint64) {
	for _, b := range sortedValues(s.bots) {
		counts = append(counts, &b.Superseded)
	}
	for _, cp := range s.allCopies() {
		counts = append(counts, &cp.Superseded)
	}
	return counts
}

func (s *State) anySuperseded() bool {
	return slices.ContainsFunc(s.supersededCounts(), func(count *uint64) bool { return *count > 0 })
}

func (s *State) encodeSuperseded(w *writer) {
	for _, count := range s.supersededCounts() {
		w.uint(*count)
	}
}

func (s *State) decodeSuperseded(r *reader) {
	for _, count := range s.supersededCounts() {
		*count = r.uint()
	}
}
