package protocol

import (
	"time"

	"github.com/botnode/botnode/fsm"
)

// TrialTime is how long one copy of a new release has to serve until crashes no longer roll that back.
const TrialTime = 5 * time.Minute

// trial is a copy's part in the trial of its release.
type trial struct {
	// onTrial means that an event which crashes the copy runs again, at last in another release.
	onTrial  bool
	endTrial *Call
}

func (c *Copy) checkTrial(v *view) {
	c.onTrial = v.bot.Releases.InDoubt(c.Release)
	passed := c.state == fsm.CopyActive && c.host.at.Now-c.activeAt >= TrialTime && !c.isBlocked()
	if passed && v.bot.Releases.OnTrial(c.Release) && c.host.committed(c.endTrial) {
		c.endTrial = c.host.propose(&fsm.EndTrial{ConsumerRef: c.Ref, ID: c.ID})
	}
}
