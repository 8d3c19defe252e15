package protocol

import (
	"slices"

	"github.com/botnode/botnode/fsm"
)

// hazards is what a copy knows against running beside another one. The replicated state acts on it.
type hazards struct {
	hazard, proposed fsm.Hazard
	hazardCall       *Call
	beside           bool // another copy has served while this one waited
}

// AddHazard records what the program does that two copies must not do at once.
func (c *Copy) AddHazard(level fsm.HazardLevel, does string) {
	if level > c.hazard.Level && !c.settings.Overlap && c.supervisor != nil {
		c.hazard = fsm.Hazard{Level: level, Why: "the program " + does}
	}
}

// reportHazard proposes the copy's hazard, and reports whether the state has it.
func (c *Copy) reportHazard(state *fsm.State) bool {
	if !c.host.committed(c.hazardCall) {
		return false
	}
	if c.hazard == c.proposed || !state.Allows(fsm.KindReportHazard) {
		return true
	}
	c.proposed = c.hazard
	c.hazardCall = c.host.propose(&fsm.ReportHazard{ConsumerRef: c.Ref, ID: c.ID, Hazard: c.hazard})
	return false
}

// noteOthers records whether another copy serves or stops while this one waits.
func (c *Copy) noteOthers(state *fsm.State) {
	if !c.served && !c.beside {
		c.beside = slices.ContainsFunc(consumerOf(state, c.Ref).Copies, func(cp fsm.Copy) bool {
			return cp.ID != c.ID && cp.State >= fsm.CopyActive
		})
	}
}

// mustNotSave reports whether the copy would overwrite another one's state with older data if it ended in order.
func (c *Copy) mustNotSave() bool { return c.beside && !c.served && !c.settings.Overlap }
