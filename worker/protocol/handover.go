package protocol

import (
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// A copy that overlaps with its successor pauses its periodic jobs and closes its ports before that starts, as they
// would end under a plain supervisor. So the successor needs no restraint, and the copy can serve on.

// pauseWait is how long a successor waits for that.
const pauseWait = 2 * time.Second

// handover is a copy's jobs and ports.
type handover struct {
	paused   bool
	pausedAt Time
	describe *Call
}

// checkHandover pauses the copy while it has a successor.
func (c *Copy) checkHandover(v *view) {
	if !c.served || !c.settings.Overlap {
		return
	}
	if pause := c.hasSuccessor(v); pause != c.paused {
		c.paused = pause
		c.pausedAt = c.host.at.Now
	}
	for _, l := range c.links {
		switch {
		case l.process == "" || l.paused == c.paused:
		case c.paused:
			l.unconfirmed++
			c.host.emit(Send{l.conn, link.Message{Op: link.OpPause}})
		default:
			c.host.emit(Send{l.conn, link.Message{Op: link.OpResume}})
		}
		l.paused = c.paused
	}
}

// hasSuccessor reports whether a newer copy is to start, runs, or has yet to end after its failure.
func (c *Copy) hasSuccessor(v *view) bool {
	if c.state == fsm.CopyDraining && (c.paused || v.hasActive()) {
		return true
	}
	return slices.ContainsFunc(v.consumer.Copies, func(cp fsm.Copy) bool {
		return !cp.Standby && (cp.State == fsm.CopyStarting || cp.State == fsm.CopyReady)
	}) || c.anyOther(func(o *Copy) bool { return !o.served && !o.Standby && o.exit == "" })
}

func (c *Copy) hasPaused() bool {
	return c.paused && !slices.ContainsFunc(c.links, func(l *addonLink) bool { return !l.paused || l.unconfirmed > 0 })
}

func (c *Copy) pauseIsOverdue() bool {
	return c.paused && !c.hasPaused() && c.host.at.Now-c.pausedAt >= pauseWait
}

// mayStart reports whether each copy of a consumer at this node has ended, or has handed over its jobs and ports.
func (h *Host) mayStart(ref fsm.ConsumerRef) bool {
	return !slices.ContainsFunc(h.copies, func(c *Copy) bool {
		switch {
		case c.Ref != ref, c.exit != "", c.Standby && !c.served && c.phase == serving:
			return false
		case !c.settings.Overlap: // the state may have dropped it
			return c.phase != serving
		case c.found.Job == "": // one whose start is called off may yet open a port
			return !c.served
		}
		return !c.hasPaused() && !c.pauseIsOverdue()
	})
}

// reportDescription keeps what the state says of the copy up to date.
func (c *Copy) reportDescription(state *fsm.State, v *view, me *fsm.Copy) {
	if !state.Allows(fsm.KindDescribeCopy) || !c.host.committed(c.describe) {
		return
	}
	cmd := fsm.DescribeCopy{ConsumerRef: c.Ref, ID: c.ID, Lingers: c.staysFor, Defers: c.settings.Defer && !c.plain}
	if cmd.Changes(v.consumer, me) {
		c.describe = c.host.propose(new(cmd))
	}
}
