package protocol

import (
	"slices"

	"github.com/botnode/botnode/fsm"
)

// Only the bot's owner can know whether two copies may serve at once. So the replicated state lets only one copy serve
// at a time, unless link.Settings.Overlap is set. The state learns that setting from a field of each copy, its hazard
// (fsm.Hazard).
//
// The offer has a similar field, fsm.Copy.Exclusive, but that isn't enough, for two reasons. It is false for a worker
// that has a standby, even without overlap. And only the hazard keeps the state from stopping a copy again and again in
// order to move it to a preferred node.

// reportHazard proposes the hazard of a copy that has none yet or has lost its overlap, and reports whether the state
// has the hazard. No copy is started before its hazard is recorded, because its successor would otherwise not wait for
// its end.
func (o *offerer) reportHazard(record *fsm.Copy) (recorded bool) {
	s := o.supervisor
	overlaps := o.settings.Overlap
	if i := slices.IndexFunc(s.copies, func(c *WorkerCopy) bool { return c.ID == record.ID }); i >= 0 {
		overlaps = s.copies[i].settings.Overlap
	}
	hazard := fsm.Hazard{Level: fsm.HazardExclusive, Why: "worker_overlap is off"}
	if overlaps {
		hazard = fsm.Hazard{Level: fsm.HazardNone, Why: "worker_overlap is on"}
	}
	isRecorded := record.Hazard != fsm.Hazard{} && record.Hazard.Level >= hazard.Level
	if isRecorded {
		return true
	}
	if s.host.committed(o.hazardCall) {
		o.hazardCall = s.host.propose(&fsm.ReportHazard{ConsumerRef: o.ref, ID: record.ID, Hazard: hazard})
	}
	return false
}

// noteServingPredecessor records whether another copy serves, or is stopping, while this one has not taken over.
func (l *lifecycle) noteServingPredecessor(state *fsm.State) {
	if l.status.hasServed || l.startup.sawPredecessorServe {
		return
	}
	l.startup.sawPredecessorServe = slices.ContainsFunc(consumerOf(state, l.Ref).Copies, func(other fsm.Copy) bool {
		return other.ID != l.ID && other.State >= fsm.CopyActive
	})
}

// mustNotSave reports whether the copy has to be killed instead of being asked to end, so that its program saves
// nothing. Many programs save their data when they end. A copy that has only waited while another copy served would
// overwrite the other copy's data with the older data that it loaded at its start.
func (l *lifecycle) mustNotSave() bool {
	if l.copy.isChild() {
		return l.copy.family.parent.life.mustNotSave()
	}
	return l.startup.sawPredecessorServe && !l.status.hasServed && !l.settings.Overlap
}
