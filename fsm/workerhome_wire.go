package fsm

import "slices"

func (h *Home) isZero() bool {
	hasMoved := h.IsReturning || h.Returns != RecentMoves{} || len(h.failedMoves) > 0
	return !hasMoved && h.Pin == "" && h.Port == Port{} && h.ranWell == run{} && h.earlyCrashes == 0
}

func (h *Home) encode(w *writer) {
	w.bool(h.IsReturning)
	h.Returns.encode(w)
	w.uint(uint64(len(h.failedMoves)))
	for _, f := range h.failedMoves {
		w.ref(f.Node)
		w.uint(f.Supervisor)
		w.uint(f.Release)
		w.string(f.Why)
	}
	w.uint(h.Port.Copy)
	w.uint(h.Port.Number)
	w.string(h.Port.Node)
	w.string(h.Pin)
	w.string(h.ranWell.node)
	w.uint(h.ranWell.release)
	w.uint(h.earlyCrashes)
}

func (h *Home) decode(r *reader) {
	h.IsReturning = r.bool()
	h.Returns.decode(r)
	for range r.count(1) {
		failed := FailedMove{Node: r.ref(), Supervisor: r.uint(), Release: r.uint(), Why: r.string()}
		h.failedMoves = append(h.failedMoves, failed)
	}
	h.Port = Port{Copy: r.uint(), Number: r.uint(), Node: r.string()}
	h.Pin = r.string()
	h.ranWell = run{node: r.string(), release: r.uint()}
	h.earlyCrashes = r.uint()
}

func (s *State) anyHome() bool {
	return slices.ContainsFunc(sortedValues(s.bots), func(b *Bot) bool { return !b.Home.isZero() }) ||
		slices.ContainsFunc(s.allCopies(), func(cp *Copy) bool { return cp.IsPaused })
}

func (s *State) encodeHomes(w *writer) {
	for _, b := range sortedValues(s.bots) {
		b.Home.encode(w)
	}
	for _, cp := range s.allCopies() {
		w.bool(cp.IsPaused)
	}
}

func (s *State) decodeHomes(r *reader) {
	for _, b := range sortedValues(s.bots) {
		b.Home.decode(r)
	}
	for _, cp := range s.allCopies() {
		cp.IsPaused = r.bool()
	}
}
