package protocol

import (
	"slices"

	"github.com/botnode/botnode/fsm"
)

// Only the bot's owner can know whether two copies may serve at once. The replicated state keeps them apart unless
// link.Settings.Overlap is set. An exclusive offer isn't enough for that: a copy that has a standby isn't exclusive, and
// only a hazard keeps the state from ending a copy for a fail-back again and again.

// overlap is what a copy knows of running beside another one.
type overlap struct {
	hazardCall *Call
	beside     bool // another copy has served while this one waited
}

// reportHazard proposes once whether the copy may overlap, and reports whether the state has that.
func (c *Copy) reportHazard(state *fsm.State) bool {
	if c.hazardCall == nil && c.supervisor != nil && state.Allows(fsm.KindReportHazard) {
		hazard := fsm.Hazard{Level: fsm.HazardExclusive, Why: "--worker-overlap is not set"}
		if c.settings.Overlap {
			hazard = fsm.Hazard{Level: fsm.HazardNone, Why: "--worker-overlap is set"}
		}
		c.hazardCall = c.host.propose(&fsm.ReportHazard{ConsumerRef: c.Ref, ID: c.ID, Hazard: hazard})
	}
	return c.host.committed(c.hazardCall)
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
