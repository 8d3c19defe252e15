package botnode

import (
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/refusal"
)

// An announced first answer is pending from its handler's return until Discord has it. A commit that is on its way
// can't be called back, so the interaction must not expire in that time, whatever becomes of the cluster. This file
// keeps a deferral planned for as long. docs/design/late-events.md has the stages.

// usualCommitTime is the least time that a commit gets before its interaction is deferred. It is shorter than the time
// that checkDeadlineBeforeCommit leaves.
const usualCommitTime = 250 * time.Millisecond

// deferIfCommitWaits defers the interaction unless a, its announced first answer, is sent soon.
func (c *Context) deferIfCommitWaits(a *announcement) {
	c.hasPendingAnswer = true
	wait := min(c.timeToDeferral(deferAfter)-c.Age(), c.rt.distance().SurelyOpenFor(c.idAndTime()))
	c.oweDeferral(a, max(wait, usualCommitTime), fsm.TimerKey(answerer, a.key))
}

// oweDeferral plans a deferral that fits the answer a. timer is the key under which that answer is stored.
func (c *Context) oweDeferral(a *announcement, wait time.Duration, timer string) {
	c.rt.deferrals.Owe(uint64(a.Interaction), wait, func() bool {
		if c.isSentElsewhere(timer) {
			return false
		}
		return c.sendDeferralOf(a.Interaction, a.Token, a.Update != nil, a.private()) == nil
	})
}

// isSentElsewhere reports whether both the event and the timer of its answer are done. A deferral is then still planned
// only if another node has run that timer.
func (c *Context) isSentElsewhere(timer string) (isSent bool) {
	c.rt.readBot(func(b *fsm.Bot) { isSent = !b.Unfinished(c.entry.Pos) && b.KVRead(timer).Version == 0 })
	return isSent
}

// beforePendingAnswer is called before a stored announcement is sent as a first answer. That request takes the place of
// the planned deferral.
func (c *Context) beforePendingAnswer() error {
	c.rt.deferrals.Cancel(uint64(c.sending.Interaction))
	return nil
}

// deferIfAnswerHasFailed is called with the error of each run. If the run has failed to send a pending answer, the
// retry may come too late, as when this node has just lost its leader.
func (c *Context) deferIfAnswerHasFailed(err error) {
	a := c.sending
	if err == nil || a == nil || a.Token == "" || a.Edit {
		return
	}
	isSettled := c.api.Answered() || c.api.Late() || refusal.Of(err) != refusal.Temporary
	mayBeOpen := c.rt.distance().UntilClosed(discord.Snowflake(a.Interaction), c.rt.wall()) > 0
	if !isSettled && mayBeOpen {
		c.oweDeferral(a, 0, fsm.TimerKey(answerer, c.timerKey()))
	}
}
