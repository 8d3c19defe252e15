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

// classifyCrash says whether the crash that was just recorded for c is a loss.
func (w *Worker) classifyCrash(s *State, c *Consumer, isLoss bool) {
	if !s.hasRules(RulesLostCopies) {
		return
	}
	if isLoss {
		c.LostCopies.Count++
		c.LostCopies.Successor = 0
		if active := c.find((*Copy).Serves); active != nil && !active.Crashed { // the lost copy didn't serve
			c.LostCopies.noteSuccessor(active)
		}
	}
	c.LostCopies.IsLast = isLoss
	if c.IsPart() {
		w.mainConsumer().LostCopies.IsLast = isLoss // it has the part's Why too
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

func (s *State) encodeLostCopies(w *writer) {
	for _, c := range s.allConsumers() {
		w.uint(c.LostCopies.Count)
		w.bool(c.LostCopies.IsLast)
		w.uint(c.LostCopies.Successor)
	}
}

func (s *State) decodeLostCopies(r *reader) {
	for _, c := range s.allConsumers() {
		c.LostCopies = LostCopies{Count: r.uint(), IsLast: r.bool(), Successor: r.uint()}
	}
}
