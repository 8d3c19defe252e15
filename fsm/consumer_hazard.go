package fsm

import (
	"math"
	"slices"
)

// HazardLevel says how far a copy may overlap with its successor.
type HazardLevel uint8

// The levels of a hazard. Only nodes of older versions report HazardReads, so it occurs only in a cluster that has such
// nodes, or in a log that they have written.
const (
	HazardNone      HazardLevel = iota // the successor serves while the copy drains
	HazardReads                        // the successor starts beside the copy, and serves when the copy is gone
	HazardExclusive                    // the successor starts when the copy is gone
)

// Hazard is a reason why a copy of a worker must not serve beside another copy.
type Hazard struct {
	Level HazardLevel
	Why   string // for people
}

// NoDrainLimit is the drain limit of a draining copy that has to end before its successor serves. A drain limit is the
// position of the last event that the copy may run. A copy without one may run new events until it stops.
const NoDrainLimit = math.MaxUint64

func (h *Hazard) wire(x codec) {
	x.byte(&h.Level)
	x.string(&h.Why)
}

// ReportHazard records a copy's hazard.
//
// Guard: the copy has no hazard yet, or the new hazard has a higher level.
type ReportHazard struct {
	ConsumerRef
	ID     uint64
	Hazard Hazard
}

func (c *ReportHazard) wire(x codec) {
	c.ConsumerRef.wire(x)
	x.uint(&c.ID)
	c.Hazard.wire(x)
}

func (c *ReportHazard) apply(s *State) Result {
	return c.change(s, func(_ *Bot, consumer *Consumer) Result {
		cp := consumer.find(func(cp *Copy) bool { return cp.ID == c.ID })
		if cp == nil {
			return noCopy
		}
		if h := c.Hazard; cp.Hazard == (Hazard{}) || h.Level > cp.Hazard.Level {
			cp.Hazard = Hazard{min(h.Level, HazardExclusive), h.Why[:min(len(h.Why), MaxKey)]}
		}
		return Result{}
	})
}

func (s *State) anyHazard() bool {
	return slices.ContainsFunc(s.allCopies(), func(cp *Copy) bool { return cp.Hazard != Hazard{} })
}

func (s *State) wireHazards(x codec) {
	for _, cp := range s.allCopies() {
		cp.Hazard.wire(x)
	}
}
