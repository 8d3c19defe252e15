package protocol

import (
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/plural"
)

// A restart ends what the old copy has in memory: menus, forms, questions and music. So it waits until none of them
// has been used for a while. Waiting until none is open would rarely end.

// QuietAfter is how long nothing must have been used.
const QuietAfter = 30 * time.Second

// quiet is what a copy knows of its users, and of the restart that waits for them.
type quiet struct {
	inUseUntil Time
	// waitVersion is that of the last restart that has waited, and waitEnd the latest end of its wait.
	waitVersion uint64
	waitEnd     Time
	useCall     *Call
	// hurried means that the copy ends for a restart that wasn't to wait. Its drain then waits for no user either.
	hurried bool
}

// NoteUse records that a user has got, or has used, a menu, a form or a question.
func (c *Copy) NoteUse() { c.inUseUntil = c.host.at.Now + QuietAfter }

// checkQuiet tells the state what a restart waits for, and when the wait is over.
func (c *Copy) checkQuiet(v *view, me *fsm.Copy) {
	restarted := me.DrainLimit == fsm.NoDrainLimit && me.Version < v.consumer.Version
	c.hurried = v.mayWait && restarted && c.waitVersion != v.consumer.Version
	wait := v.consumer.Quiet
	now := c.host.at.Now
	if !c.host.committed(c.useCall) || wait.Copy != c.ID {
		return
	}
	if c.waitVersion != wait.Version {
		c.waitVersion = wait.Version
		c.waitEnd = now + c.longestWait(wait.Limit)
	}
	inUse := ""
	if !c.host.due(c.waitEnd) {
		inUse = c.whatIsInUse()
	}
	if inUse == "" || inUse != wait.For {
		c.useCall = c.host.propose(&fsm.ReportUse{
			ConsumerRef: c.Ref, ID: c.ID, Version: wait.Version,
			For: inUse, Until: c.host.at.Wall + (c.waitEnd - now).Milliseconds(),
		})
	}
}

func (c *Copy) longestWait(limit fsm.WaitLimit) time.Duration {
	switch {
	case limit != fsm.DefaultWait:
		return millis(int64(limit))
	case c.settings.Overlap: // the copy lingers instead
		return 0
	}
	return millis(c.settings.QuietTimeoutMS)
}

// whatIsInUse says that for people; "" for nothing.
func (c *Copy) whatIsInUse() string {
	if guilds := c.voiceGuilds(); guilds > 0 {
		return "the bot is in " + plural.Of(guilds, "voice channel")
	}
	if !c.host.due(c.inUseUntil) {
		return "a menu, form or question was used in the last " + QuietAfter.String()
	}
	return ""
}
