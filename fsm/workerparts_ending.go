package fsm

import "slices"

// An event of one part may need the other parts and the manager, as with fetchClientValues. If those are replaced,
// their successors answer. At a stop or a migration none come, so their processes stay until that event is finished.

// EndsWithoutSuccessor reports whether a copy is ending as planned, and no other copy is about to take its place.
func (c *Consumer) EndsWithoutSuccessor(cp *Copy) bool {
	mayFollow := func(other *Copy) bool { return other.State < CopyDraining && !other.Leaving }
	lastSupervisorLeaves := cp.Leaving && c.find(mayFollow) == nil
	return cp.State >= CopyDraining && !cp.Crashed && (cp.Dismissed || lastSupervisorLeaves)
}

// AnyPartDrainsWithoutSuccessor reports whether a part that a supervisor has started is finishing its last events.
func (cs *consumers) AnyPartDrainsWithoutSuccessor() bool {
	return slices.ContainsFunc(cs.workerParts(), func(part *Consumer) bool {
		return nil != part.find(func(cp *Copy) bool {
			return cp.State == CopyDraining && !isChild(cp) && part.EndsWithoutSuccessor(cp)
		})
	})
}
