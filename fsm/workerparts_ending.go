package fsm

import "slices"

// An event of one part may need the other parts and the manager, as with fetchClientValues. If those are replaced,
// their successors answer. If the whole worker ends, none come, so their processes stay until that event is finished.

// WholeWorkerEnds reports whether the worker's copies get no successors before all of them have ended.
func (w *Worker) WholeWorkerEnds() bool {
	main := w.mainConsumer()
	if main == nil {
		return false
	}
	_, hasLoneExec := w.LoneExec()
	allSupervisorsLeave := !w.AnyWorkerCopy(func(cp *Copy) bool { return !cp.Leaving })
	isStopped := main.Stop.InForce || hasLoneExec || w.Releases.awaitsMigration()
	isNoLongerSpread := func(part *Consumer) bool {
		return !part.IsSupervised() && part.find(func(cp *Copy) bool { return !isChild(cp) }) != nil
	}
	ceasesToSpread := !w.hasSource(FromManager) && slices.ContainsFunc(w.workerParts(), isNoLongerSpread)
	return isStopped || allSupervisorsLeave || ceasesToSpread
}

// AnyPartDrains reports whether a part that a supervisor has started is finishing its events.
func (cs *consumers) AnyPartDrains() bool {
	drains := func(cp *Copy) bool { return cp.State == CopyDraining && !isChild(cp) }
	return slices.ContainsFunc(cs.workerParts(), func(part *Consumer) bool { return part.find(drains) != nil })
}

// AllPartsEnd is WholeWorkerEnds, and is also true while the parts end in order to move to another node together.
func (s *State) AllPartsEnd(b *Bot) bool {
	return b.WholeWorkerEnds() || (b.HasParts() && newReconciler(s, b, b.mainConsumer()).partsMoveWithFiles())
}
