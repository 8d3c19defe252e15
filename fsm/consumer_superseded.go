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

func (c *CountSuperseded) wire(x codec) {
	c.ConsumerRef.wire(x)
	x.uint(&c.ID)
	x.uint(&c.Total)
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

func (s *State) wireSuperseded(x codec) {
	for _, count := range s.supersededCounts() {
		x.uint(count)
	}
}
