package protocol

import (
	"cmp"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
)

// With --worker-overlap a successor starts while the old copy still serves. Before the successor starts, the old copy
// pauses its periodic jobs and closes its ports. That is the moment at which they would end under an ordinary process
// manager, which stops one process and then starts the next. So no job runs twice, the successor can open its ports,
// and the old copy goes on answering events.

// pauseWait is how long a successor's start waits for the old copy to confirm its pause.
const pauseWait = 2 * time.Second

// handover says whether a copy's jobs and ports should be paused for a successor.
type handover struct {
	paused bool
	// changedAt is when paused last changed.
	changedAt Time
}

func (h *handover) set(paused bool, now Time) {
	if paused != h.paused {
		h.paused = paused
		h.changedAt = now
	}
}

// isDone reports whether a successor may start. confirmed means that all processes have confirmed their pause.
func (h *handover) isDone(confirmed bool, now Time) bool {
	waitedLongEnough := now-h.changedAt >= pauseWait
	return h.paused && (confirmed || waitedLongEnough)
}

// checkHandover keeps the copy's jobs and ports paused while it has a successor, and resumes them if the successor has
// failed.
func (c *WorkerCopy) checkHandover(v *view) {
	if c.status.hasServed && c.settings.Overlap {
		c.handover.set(c.hasSuccessor(v), c.now())
		c.addons.setPaused(c.host, c.handover.paused)
	}
}

// hasSuccessor reports whether a newer copy is about to start, is running, or has failed and still has processes.
func (c *WorkerCopy) hasSuccessor(v *view) bool {
	if c.isChild() {
		return c.family.parent.handover.paused
	}
	// A copy that drains, that is, finishes its last events, stays paused even if its successor is gone again.
	wasReplaced := c.status.isDraining() && (c.handover.paused || v.hasActiveCopy())
	if wasReplaced {
		return true
	}
	isStarting := func(other fsm.Copy) bool {
		return !other.Standby && (other.State == fsm.CopyStarting || other.State == fsm.CopyReady)
	}
	hasProcessesAndNeverServed := func(other *WorkerCopy) bool {
		return !other.Standby && !other.status.hasServed && !other.life.processes.haveEnded()
	}
	return slices.ContainsFunc(v.consumer.Copies, isStarting) || c.anyOther(hasProcessesAndNeverServed)
}

// mayStartCopy reports whether a consumer's next copy may start at this node.
func (h *Host) mayStartCopy(ref fsm.ConsumerRef) bool {
	return !slices.ContainsFunc(h.workers, func(c *WorkerCopy) bool {
		return cmp.Or(c.family.parent, c).Ref == ref && c.delaysNextStart()
	})
}

// delaysNextStart reports whether the copy may have jobs or ports that a new copy at this node would collide with.
func (c *WorkerCopy) delaysNextStart() bool {
	if c.life.processes.haveEnded() {
		return false
	}
	if c.isWaitingStandby() && c.isServing() { // its add-on holds the program's start back
		return false
	}
	if !c.settings.Overlap {
		// Without overlap, the replicated state starts no copy while another one serves or stops. But it may have
		// dropped this copy before the processes of this copy ended.
		return !c.isServing()
	}
	if !c.findings.hasJobOrPort() {
		// A copy whose start was called off may yet open a port.
		return !c.status.hasServed
	}
	return !c.handover.isDone(c.addons.allHavePaused(), c.now())
}
