package protocol

import (
	"cmp"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
)

// A running copy is replaced when an operator asks for a restart (fsm.RestartConsumer), or when its supervisor or node
// is stopping. The old copy first drains: it finishes the events that it has begun. Then it stops, and its successor
// starts. With link.Settings.Overlap the successor starts first, and the old copy drains once the successor is active.

// longestPause is how long new events wait for one slow listener of a copy that has to end before its successor starts.
const longestPause = 5 * time.Second

// checkDrain has a copy drain when it is asked to, and stops a draining copy when it is done. more means that the copy
// has events left to read.
func (c *WorkerCopy) checkDrain(v *view, more bool) {
	if c.staysForConversations() {
		return
	}
	if c.status.isDraining() {
		c.stopIfDrained(v, more)
		return
	}
	if !c.isAskedToStop() {
		return
	}
	if c.status.state == fsm.CopyActive {
		c.proposeState(fsm.CopyDraining)
	} else { // it has not taken over, so it has nothing to finish
		c.halt(causePlanned, "")
	}
}

// isAskedToStop reports whether the copy has to stop, whether or not it has a successor.
func (c *WorkerCopy) isAskedToStop() bool { return c.processes.gotSIGTERM || c.askedToDrain }

func (c *WorkerCopy) stopIfDrained(v *view, more bool) {
	finishedAll := c.events.running == 0 && !more && !c.hasDelegatedEvents()
	switch {
	case finishedAll:
		c.halt(causePlanned, "")
	case c.waitsForUsersInVain(v), c.drainHasTimedOut():
		c.giveUp("")
	}
}

// waitsForUsersInVain reports whether each event that the draining copy still runs waits for a user, whose answer the
// copy won't get.
func (c *WorkerCopy) waitsForUsersInVain(v *view) bool {
	if c.lingering.isLingering() {
		return false
	}
	// A copy that has an active successor and could not linger is left the whole drain timeout.
	if !c.lingering.hasBegun() && v.hasActiveCopy() {
		return false
	}
	getsNoAnswers := c.cursor.takesNoMore || c.quietWait.hurried
	if !getsNoAnswers || c.drainingFor() < youngFor || c.hasDelegatedEvents() {
		return false
	}
	return !c.events.anyRunning(func(e *Event) bool { return !e.isFinal() })
}

// drainHasTimedOut reports whether the time for draining is up. A copy that has served on during its drain may just
// have begun an event, and is given the moment that such an event needs.
func (c *WorkerCopy) drainHasTimedOut() bool {
	if c.drainingFor() < millis(c.settings.DrainTimeoutMS) {
		return false
	}
	return c.cursor.takesNoMore || !c.events.anyRunning(c.isExpectedToEndSoon)
}

// drainingFor is how long a draining copy has been draining.
func (c *WorkerCopy) drainingFor() time.Duration { return c.now() - c.status.since }

// refusesNewEvents reports whether a copy that drains without a successor takes no new events now. Such a copy serves
// on while it has to wait for a slow event anyway, so that the bot is silent only for the restart itself.
func (c *WorkerCopy) refusesNewEvents(v *view) bool {
	if v.me.DrainLimit != fsm.NoDrainLimit {
		return false
	}
	hasTimeLeft := c.drainingFor() < millis(c.settings.DrainTimeoutMS)
	return !hasTimeLeft || !slices.ContainsFunc(c.events.all, c.delaysDrain)
}

// delaysDrain reports whether the copy has to wait a long time for an event, or for the lingering copy that runs it.
func (c *WorkerCopy) delaysDrain(e *Event) bool {
	run := cmp.Or(e.delegation.run, e)
	worthWaiting := !run.isFinal() || !c.quietWait.hurried
	return run.isRunning() && worthWaiting && !c.isExpectedToEndSoon(run)
}

// isExpectedToEndSoon reports whether it is worth making new events wait for a running event. An event that began
// during the drain gets more time. Otherwise a bot that always has a slow command running would never become idle.
func (c *WorkerCopy) isExpectedToEndSoon(e *Event) bool {
	age := c.now() - e.begunAt
	beganDuringDrain := e.begunAt > c.status.since
	if beganDuringDrain && !e.isFinal() {
		return age < longestPause
	}
	return age < youngFor
}
