package fsm

import "slices"

func (h *Home) isZero() bool {
	hasMoved := h.IsReturning || h.Returns != RecentMoves{} || len(h.failedMoves) > 0
	return !hasMoved && h.Pin == "" && h.Port == Port{} && h.ranWell == run{} && h.earlyCrashes == 0
}

func (h *Home) wire(x codec) {
	x.bool(&h.IsReturning)
	h.Returns.wire(x)
	for f := range x.list(&h.failedMoves, 1) {
		x.ref(&f.Node)
		x.uint(&f.Supervisor)
		x.uint(&f.Release)
		x.string(&f.Why)
	}
	x.uint(&h.Port.Copy)
	x.uint(&h.Port.Number)
	x.string(&h.Port.Node)
	x.string(&h.Pin)
	x.string(&h.ranWell.node)
	x.uint(&h.ranWell.release)
	x.uint(&h.earlyCrashes)
}

func (s *State) anyHome() bool {
	return slices.ContainsFunc(sortedValues(s.bots), func(b *Bot) bool { return !b.Home.isZero() }) ||
		slices.ContainsFunc(s.allCopies(), func(cp *Copy) bool { return cp.IsPaused })
}

func (s *State) wireHomes(x codec) {
	for _, b := range sortedValues(s.bots) {
		b.Home.wire(x)
	}
	for _, cp := range s.allCopies() {
		x.bool(&cp.IsPaused)
	}
}
