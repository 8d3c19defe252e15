package protocol

import (
	"slices"

	"github.com/botnode/botnode/fsm"
)

// Only the bot's owner can know whether two copies may serve at once. So the replicated state keeps copies apart unless
// link.Settings.Overlap is set. It learns that setting from a copy's hazard (fsm.Hazard).
//
// Marking the offer as exclusive isn't enough, for two reasons. A copy that has a standby is not exclusive. And only
// the hazard keeps the state from stopping a copy again and again in order to move it to a preferred node.

// reportHazard proposes the hazard of a copy that has none yet, and reports whether the state has the hazard. No copy
// is started before that, or its successor wouldn't wait for its end.
func (s *Supervisor) reportHazard(state *fsm.State, record *fsm.Copy) (recorded bool) {
	if record.Hazard != (fsm.Hazard{}) || !state.Allows(fsm.KindReportHazard) {
		return true
	}
	hazard := fsm.Hazard{Level: fsm.HazardExclusive, Why: "--worker-overlap is not set"}
	if s.settings.Overlap {
		hazard = fsm.Hazard{Level: fsm.HazardNone, Why: "--worker-overlap is set"}
	}
	if s.host.committed(s.hazardCall) {
		s.hazardCall = s.host.propose(&fsm.ReportHazard{ConsumerRef: s.ref, ID: record.ID, Hazard: hazard})
	}
	return false
}

// noteServingPredecessor records whether another copy serves, or is stopping, while this one has not taken over.
func (c *WorkerCopy) noteServingPredecessor(state *fsm.State) {
	if c.status.hasServed || c.startup.sawPredecessorServe {
		return
	}
	c.startup.sawPredecessorServe = slices.ContainsFunc(consumerOf(state, c.Ref).Copies, func(other fsm.Copy) bool {
		return other.ID != c.ID && other.State >= fsm.CopyActive
	})
}

// mustNotSave reports whether the copy has to be killed instead of being asked to end. Many programs save their data
// when they end. A copy that has only waited beside another one would overwrite that one's data with older data.
func (c *WorkerCopy) mustNotSave() bool {
	return c.startup.sawPredecessorServe && !c.status.hasServed && !c.settings.Overlap
}
