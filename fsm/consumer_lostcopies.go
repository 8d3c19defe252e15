package fsm

import "slices"

// LostCopies counts those of a consumer's Crashes that were no fault of its program, because the copy was lost with its
// node or its supervisor. It is zero before RulesLostCopies.
type LostCopies struct {
	Count uint64
	// IsLast says that Consumer.Why tells of a loss.
	IsLast bool
	// Successor is the id of the copy that has taken the place of the last lost one, or 0 until there is one.
	Successor uint64
}

// ProgramCrashes returns the number of crashes as it is shown to users, which leaves the losses out.
func (c *Consumer) ProgramCrashes() uint64 { return c.Crashes - c.LostCopies.Count }

// crashCause says why a copy has ended unplanned.
type crashCause struct {
	why    string
	isLoss bool
}

// countUnplannedEnd counts and explains the end of one of c's copies.
func (w *Worker) countUnplannedEnd(s *State, c *Consumer, cp *Copy, cause crashCause) {
	lost := &c.LostCopies
	// After a power cut, the successor may be given to a node whose end isn't known yet. That is no second loss.
	if cause.isLoss && lost.IsLast && lost.Successor == cp.ID && cp.State < CopyActive {
		lost.Successor = 0
		return
	}
	c.Crashes++
	w.explainCrash(c, cp, cause.why)
	if !s.hasRules(RulesLostCopies) {
		return
	}
	if cause.isLoss {
		lost.Count++
		lost.Successor = 0
		if active := c.find((*Copy).Serves); active != nil && !active.Crashed { // the lost copy didn't serve
			lost.noteSuccessor(active)
		}
	}
	lost.IsLast = cause.isLoss
	if c.IsPart() {
		w.mainConsumer().LostCopies.IsLast = cause.isLoss // it has the part's Why too
	}
}

// noteSuccessor is called when a copy starts in order to serve, and when it becomes active.
func (l *LostCopies) noteSuccessor(cp *Copy) {
	if l.Count > 0 && l.Successor == 0 {
		l.Successor = cp.ID
	}
}

func (s *State) anyLostCopies() bool {
	return slices.ContainsFunc(s.allConsumers(), func(c *Consumer) bool { return c.LostCopies != LostCopies{} })
}

func (s *State) wireLostCopies(x codec) {
	for _, c := range s.allConsumers() {
		x.uint(&c.LostCopies.Count)
		x.bool(&c.LostCopies.IsLast)
		x.uint(&c.LostCopies.Successor)
	}
}
