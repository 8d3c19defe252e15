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

// AnyOtherPartWorks reports whether a part that a supervisor has started, other than the named one, serves and hasn't
// reported that it could halt.
func (cs *consumers) AnyOtherPartWorks(name string) bool {
	works := func(cp *Copy) bool { return cp.Serves() && !cp.IsDrained && !isChild(cp) }
	return slices.ContainsFunc(cs.workerParts(), func(part *Consumer) bool {
		return part.Name != name && part.find(works) != nil
	})
}

// AllPartsEnd is WholeWorkerEnds, and is also true while the parts end in order to move to another node together.
func (s *State) AllPartsEnd(b *Bot) bool {
	return b.WholeWorkerEnds() || (b.HasParts() && newReconciler(s, b, b.mainConsumer()).partsMoveWithFiles())
}

// ReportDrained says whether a draining copy could halt, and only goes on because other parts can't yet.
//
// Guard: the copy drains.
type ReportDrained struct {
	ConsumerRef
	ID        uint64
	IsDrained bool
}

func (c *ReportDrained) wire(x codec) {
	c.ConsumerRef.wire(x)
	x.uint(&c.ID)
	x.bool(&c.IsDrained)
}

func (c *ReportDrained) apply(s *State) Result {
	return c.change(s, func(_ *Bot, consumer *Consumer) Result {
		cp := consumer.find(func(cp *Copy) bool { return cp.ID == c.ID && cp.State == CopyDraining })
		if cp == nil {
			return noCopy
		}
		cp.IsDrained = c.IsDrained
		return Result{}
	})
}
