package protocol

import (
	"slices"

	"github.com/botnode/botnode/fsm"
)

// Only the bot's owner can know whether two copies may serve at once. The replicated state keeps them apart unless
// link.Settings.Overlap is set. An exclusive offer isn't enough for that: a copy that has a standby isn't exclusive,
// and only a hazard keeps the state from ending a copy for a fail-back again and again.

// reportHazard has the state record whether a copy may overlap, and reports whether it has. No copy starts before
// that, or a successor wouldn't wait for it.
func (s *Supervisor) reportHazard(state *fsm.State, cp *fsm.Copy) bool {
	if cp.Hazard != (fsm.Hazard{}) || !state.Allows(fsm.KindReportHazard) {
		return true
	}
	hazard := fsm.Hazard{Level: fsm.HazardExclusive, Why: "--worker-overlap is not set"}
	if s.settings.Overlap {
		hazard = fsm.Hazard{Level: fsm.HazardNone, Why: "--worker-overlap is set"}
	}
	if s.host.committed(s.hazardCall) {
		s.hazardCall = s.host.propose(&fsm.ReportHazard{ConsumerRef: s.ref, ID: cp.ID, Hazard: hazard})
	}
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
