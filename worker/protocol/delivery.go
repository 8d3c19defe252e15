package protocol

import (
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// This file gives a worker's copy the events of the journal. A copy with an add-on gets every event, in order, so that
// its library's cache stays right. What the copy does with an event depends on who owns it, that is, which copy the
// replicated state has chosen to run it.
//
// The copy runs the events that it owns, except those that it delegates: it leaves those to a lingering copy, a
// replaced copy that stays for its conversations with users (delegation.go). It holds the unfinished events of other
// copies: the add-on keeps them from the listeners, but can still run them if they pass to this copy. Finished events
// are muted: they only update the library's cache.

// readPage puts the copy's next events into the view, if the copy can use any.
func (c *WorkerCopy) readPage(v *view) {
	c.cursor.keepUnread(v.bot)
	v.page = c.cursor.emptyPage(v.bot)
	if !c.cursor.isFollowing() {
		return
	}
	if c.isFull() {
		c.noteOverload()
		return
	}
	readsOnWhileLingering := c.lingering.isLingering() && !v.page.lost
	if !c.cursor.takesNoMore || readsOnWhileLingering {
		v.page.fill(v.bot)
	}
}

// follow gives the copy the events of the view's page, and reports whether there is more to read. It first sends ahead,
// out of the journal's order, the events that the program is waiting for: Discord's answers to its requests for
// members, and to its requests to join a voice channel.
func (c *WorkerCopy) follow(v *view) (more bool) {
	c.nextEventWaitsFor = ""
	c.connections.sendAhead(c.cursor.takeMemberAnswers(v.bot))
	if c.cursor.isFollowing() {
		c.sendVoiceAhead(v)
	}
	if c.haltIfEventsAreLost(v) {
		return false
	}
	if !c.cursor.isFollowing() {
		return c.startFollowing()
	}
	if v.me.State == fsm.CopyStarting && !v.hasActiveCopy() {
		// This copy takes over as soon as it has loaded. It can run the events then, and needn't hold them now.
		return false
	}
	if v.me.Serves() {
		c.announceTakeover()
	}
	waits := c.settleHeldEvents(v)
	// Only a draining copy that has to end before its successor serves has the limit fsm.NoDrainLimit. No other copy
	// can run new events yet, so this copy takes them as long as it has to wait for a slow event anyway (servesOn).
	// After that, new events are left to the successor, so that this copy can finish and stop.
	if v.me.DrainLimit == fsm.NoDrainLimit && !c.servesOn() {
		waits = true
	}
	if !waits {
		waits = c.takePage(v, c.take)
	}
	// A lingering copy reads on, but owns none of those events, so its reading is no progress to report.
	if v.me.Serves() && !c.lingering.hasBegun() && c.hasProgressToReport(v) {
		c.reports.progressChanged = true
	}
	if c.cursor.read == v.bot.LastPos && !waits {
		c.endCatchUp()
	} else {
		c.sendAutocompletionsAhead(v)
	}
	c.noteCaughtUp(v)
	if c.noteDrainLimit(v) { // the copy has been replaced, and has got the last event that it owns
		c.beginLingering(v)
	}
	c.pingIfNeeded()
	return !waits && v.page.isFull()
}

// hasProgressToReport reports whether this step's reading is worth a report. Each part reads all events. If all parts
// reported each of them, the reports would grow with the number of parts. So a part reports only once a second that it
// has passed over the events of other parts.
func (c *WorkerCopy) hasProgressToReport(v *view) bool {
	hasReadOwnEvent := slices.ContainsFunc(v.page.entries, func(e *fsm.Entry) bool {
		return e.Pos <= c.cursor.read && c.Shards.HasGuild(e.Guild)
	})
	if hasReadOwnEvent || c.Shards.IsZero() {
		return hasReadOwnEvent
	}
	if c.cursor.read <= v.consumer.Read || !c.host.due(c.reports.passedReportAt) {
		return false
	}
	c.reports.passedReportAt = nextPeriod(c.now(), sweepEvery)
	return true
}

// take sends the copy the next event of the journal, or passes over it. It reports false if the event has to wait.
func (c *WorkerCopy) take(v *view, entry *fsm.Entry) bool {
	// A voice event that the copy has got already, ahead of its turn (sendVoiceAhead), isn't sent again. A lingering
	// copy is the exception. It takes the event like any other, because its successor may have delegated the event to
	// it, and would then wait for this copy to run it.
	if c.voice.wasSentAhead(entry.Pos) && !c.lingering.isLingering() {
		return c.voice.passSentAhead(entry.Pos, c.connections.forEvent(entry))
	}
	if in := c.interaction(entry); in != nil && in.wasSentAhead {
		return true
	}
	c.noteLateDeparture(entry)
	var taken bool
	switch {
	case c.lingering.isLingering():
		taken = c.takeWhileLingering(v, entry)
	case c.addons.reportEvents():
		taken = c.takeWithAddon(v, entry)
	default:
		taken = c.takeWithoutAddon(v, entry)
	}
	if taken {
		c.noteVoiceEvent(entry)
	}
	return taken
}

// takeWithAddon is take for a copy that can run, hold and mute events. Besides the events of other copies, the copy
// holds two kinds of its own: an interaction that looks too old to run, until the node knows whether another node has
// deferred it, and an event that the copy delegates.
func (c *WorkerCopy) takeWithAddon(v *view, entry *fsm.Entry) bool {
	if !c.mayTake(v, entry.Pos) {
		return false
	}
	stream := c.connections.forEvent(entry)
	if stream == nil {
		return true
	}
	if v.needsNoRun(entry) || c.isAboutGhost(entry) {
		if updatesCache(entry) {
			stream.pushEvent(entry, mutedTag)
		}
		return true
	}
	e := &Event{Entry: entry, stream: stream}
	if !v.owns(e.Pos) || c.mayHaveUnseenDeferral(v, entry) {
		c.send(e, modeHold)
		return true
	}
	if c.skipIfStale(v, entry) {
		return true
	}
	if c.delegate(e) {
		c.send(e, modeHold)
		return true
	}
	return c.beginAndSend(v, e)
}

// takeWithoutAddon is take for a copy whose library runs each event that it is sent.
func (c *WorkerCopy) takeWithoutAddon(v *view, entry *fsm.Entry) bool {
	if !c.mayTake(v, entry.Pos) {
		return false
	}
	stream := c.connections.forEvent(entry)
	if stream == nil || v.needsNoRun(entry) || c.isAboutGhost(entry) {
		return true
	}
	if !v.owns(entry.Pos) {
		return false
	}
	return c.skipIfStale(v, entry) || c.beginAndSend(v, &Event{Entry: entry, stream: stream})
}

// updatesCache reports whether a library needs an event even if no listener is called for it. It doesn't need an
// interaction, the voice server of an earlier connection, or an event whose content was erased.
func updatesCache(e *fsm.Entry) bool {
	return e.Type != discord.EventInteractionCreate && e.Type != discord.EventVoiceServerUpdate && !e.Blanked()
}

// heldOutcome is what becomes of a held event in one step.
type heldOutcome uint8

const (
	heldStays   heldOutcome = iota // nothing is decided yet
	heldDropped                    // the event is finished elsewhere, or too old
	heldBegun                      // the copy runs the event now
	heldWaits                      // the copy is to run the event, but not yet; later events wait behind it
)

// settleHeldEvents drops the held events that another copy has finished, and runs those that have passed to this copy.
// It reports whether an event that has passed to this copy can't begin yet. New events then have to wait too.
func (c *WorkerCopy) settleHeldEvents(v *view) (waits bool) {
	if !c.events.anyIsHeld() {
		return false
	}
	toSend := map[*Stream]orders{}
	c.events.all = slices.DeleteFunc(c.events.all, func(e *Event) (drop bool) {
		if e.isRunning() || e.stream.over {
			return false
		}
		o := toSend[e.stream]
		outcome := c.settleHeld(v, e, waits)
		switch outcome {
		case heldStays:
			return false
		case heldWaits:
			waits = true
			return false
		case heldDropped:
			o.Drop = append(o.Drop, e.Pos)
		case heldBegun:
			o.Run = append(o.Run, e.Pos)
		}
		toSend[e.stream] = o
		return outcome == heldDropped
	})
	for _, s := range c.connections.streams {
		if o, ok := toSend[s]; ok {
			s.order(o)
		}
	}
	return waits
}

// settleHeld decides on one held event. earlierWaits means that an event before it has to wait.
func (c *WorkerCopy) settleHeld(v *view, e *Event, earlierWaits bool) heldOutcome {
	if v.isFinished(e.Entry) || c.settleDelegated(e) || c.isAboutGhost(e.Entry) {
		return heldDropped
	}
	if earlierWaits || e.isDelegated() || !v.owns(e.Pos) {
		return heldStays
	}
	if c.mayHaveUnseenDeferral(v, e.Entry) {
		return heldStays
	}
	if c.skipIfStale(v, e.Entry) {
		return heldDropped
	}
	if c.delegate(e) {
		return heldStays
	}
	if !c.begin(v, e) {
		return heldWaits
	}
	return heldBegun
}

// beginAndSend sends the copy an event to run. It reports false if the event has to wait.
func (c *WorkerCopy) beginAndSend(v *view, e *Event) bool {
	if !c.begin(v, e) {
		return false
	}
	c.send(e, modeRun)
	return true
}

// begin marks an event as running. It reports false if the event has to wait.
func (c *WorkerCopy) begin(v *view, e *Event) bool {
	earlier, _ := v.consumer.Opened(e.Pos) // what earlier copies have reported about this event
	// Deaths counts the crashes in which the event was running. After several, it is a suspect, and has to run alone.
	suspect := earlier.Deaths >= fsm.AloneAfter && c.addons.reportEvents()
	again := e.Again || c.status.cameBeforeTakeover(e.Pos)
	c.nextEventWaitsFor = c.findWait(v, e, again, suspect)
	if c.nextEventWaitsFor != "" {
		return false
	}
	c.beginPaced(e)
	e.Again = again
	e.suspect = suspect
	// The add-on can confirm that the event's listeners have begun, but that costs a message. So the node asks for it
	// only if, after a crash, it would have to know whether the event had run or was still waiting in the program.
	needsConfirmation := earlier.Deaths > 0 || c.runsEventsOnce()
	e.rerun.askedToConfirm = needsConfirmation && c.addons.knowBeginsAndLogouts
	if e.rerun.askedToConfirm {
		e.stream.order(orders{Confirm: []uint64{e.Pos}})
	}
	c.markRunning(v, e)
	c.beginInteraction(v, e)
	return true
}

// finish ends a running event. If timeout isn't 0, the add-on may have given the event up after that time.
func (c *WorkerCopy) finish(pos uint64, timeout time.Duration) {
	if e := c.markFinished(pos, timeout); e != nil {
		c.endInteraction(e)
	}
}

// pingIfNeeded sends a WebSocket ping in two cases. A copy without an add-on gets a ping after its new events, which
// count as finished when the pong comes. A starting copy gets one ping when it has been sent all events so far, and the
// pong shows that it has caught up.
func (c *WorkerCopy) pingIfNeeded() {
	// If its predecessor hangs, a starting copy has to hold every event, and may have the most open events that are
	// allowed before it reaches the journal's end.
	gotAllItCan := c.cursor.caughtUp || c.events.isFull()
	forStartup := c.status.state == fsm.CopyStarting && c.startup.catchUpPing == 0 && gotAllItCan
	forEvents := !c.addons.reportEvents() && c.events.needsPing(c.connections.lastPing)
	if forStartup {
		c.startup.catchUpPing = c.connections.sendPing()
	} else if forEvents {
		c.connections.sendPing()
	}
}

// gotPong finishes the events that a copy without an add-on has read.
func (c *WorkerCopy) gotPong(s *Stream, ping uint64) {
	if c.addons.reportEvents() {
		return
	}
	for _, pos := range c.events.readBefore(s, ping) {
		c.finish(pos, 0)
	}
	c.reports.progressChanged = true
}
