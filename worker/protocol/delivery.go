package protocol

import (
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/lookahead"
)

// This file gives a worker's copy the events of the journal. A copy with an add-on gets every event, in order, so that
// its library's cache stays right. What the copy does with an event depends on who owns it, that is, which copy the
// replicated state has chosen to run it.
//
// The copy runs the events that it owns, and holds those that another copy runs (held.go). Finished events, and
// those of an absence (absence.go), are muted: they only update the library's cache.

// delivery decides which events a copy gets, when, and in which mode.
type delivery struct {
	component
	pace      pace
	allowance allowance
	// passed has the changes that have overtaken held events.
	passed lookahead.Newest
	// lastWaiting has each user's last slash command that has had to wait, as long as any event is held.
	lastWaiting map[discord.Snowflake]*Event
	// queueWaits means that this step has left an event in the queue.
	queueWaits bool
	// nextEventWaitsFor is what the last step has left an event waiting for: see findWait.
	nextEventWaitsFor string
}

// readPage puts the copy's next events into the view, if the copy can use any.
func (d *delivery) readPage(v *view) {
	d.cursor.keepUnread(v.bot)
	v.page = d.cursor.emptyPage(v.bot)
	if !d.cursor.isFollowing() {
		return
	}
	if d.isFull() {
		d.noteOverload()
		return
	}
	if !d.cursor.takesNoMore {
		v.page.fill(v.bot)
	}
}

// follow gives the copy the events of the view's page, and reports whether there is more to read. It first sends ahead,
// out of the journal's order, the events that the program is waiting for: Discord's answers to its requests for
// members, and to its requests to join a voice channel.
func (d *delivery) follow(v *view) (more bool) {
	d.nextEventWaitsFor = ""
	d.connections.sendAhead(d.cursor.takeMemberAnswers(v.bot))
	if d.cursor.isFollowing() {
		d.copy.voice.sendAnswersAhead(v)
	}
	if d.haltIfEventsAreLost(v) {
		return false
	}
	if !d.cursor.isFollowing() {
		return d.startFollowing(0) // a worker's warmup counts as its loading
	}
	if v.me.State == fsm.CopyStarting && !v.hasActiveCopy() {
		// This copy takes over in a moment, or when it has loaded. It needn't hold events until then.
		return false
	}
	if v.me.Serves() {
		d.copy.life.announceTakeover()
	}
	waits := d.settleHeldEvents(v) || (d.copy.ReplaysAll() && d.takesNoMoreCommands(v))
	if !waits {
		waits = d.takePage(v, d.take)
	}
	if v.me.Serves() && !d.cursor.takesNoMore && d.hasProgressToReport(v) {
		d.reports.progressChanged = true
	}
	if waits || d.cursor.read < v.bot.LastPos {
		d.sendAutocompletionsAhead(v)
	} else if !d.queueWaits {
		d.endCatchUp()
	}
	d.noteCaughtUp(v)
	d.noteDrainLimit(v)
	d.pingIfNeeded()
	return !waits && v.page.isFull()
}

// hasProgressToReport reports whether this step's reading is worth a report. Each part reads all events. If all parts
// reported each of them, the reports would grow with the number of parts. So a part reports only once a second that it
// has passed over the events of other parts.
func (d *delivery) hasProgressToReport(v *view) bool {
	hasReadOwnEvent := slices.ContainsFunc(v.page.entries, func(e *fsm.Entry) bool {
		return e.Pos <= d.cursor.read && d.copy.Shards.HasGuild(e.Guild)
	})
	if hasReadOwnEvent || d.copy.Shards.IsZero() {
		return hasReadOwnEvent
	}
	if d.cursor.read <= v.consumer.Read || !d.host.due(d.reports.passedReportAt) {
		return false
	}
	d.reports.passedReportAt = nextPeriod(d.now(), sweepEvery)
	return true
}

// take sends the copy the next event of the journal, or passes over it. It reports false if the event has to wait.
func (d *delivery) take(v *view, entry *fsm.Entry) bool {
	if d.copy.voice.wasSentAhead(entry.Pos) {
		return d.copy.voice.passSentAhead(entry.Pos, d.connections.forEvent(entry))
	}
	return d.takeBy(d.takeInTurn, v, entry)
}

// takeBy does what all ways to take an event have in common.
func (d *delivery) takeBy(take func(*view, *fsm.Entry) bool, v *view, entry *fsm.Entry) bool {
	if in := d.interaction(entry); in != nil && in.run.stage == sentAhead {
		return true
	}
	d.copy.voice.noteLateDeparture(entry)
	taken := take(v, entry)
	if taken {
		d.copy.voice.noteVoiceEvent(entry)
	}
	if taken && d.events.anyIsHeld() {
		d.passed.Note(entry)
	}
	return taken
}

// takeInTurn is take for an event that wasn't sent ahead.
func (d *delivery) takeInTurn(v *view, entry *fsm.Entry) bool {
	if !d.mayTake(v, entry.Pos) {
		return false
	}
	if entry.Type == fsm.EventRepair {
		if stream := d.connections.ofGuild(entry.Guild); stream != nil && stream.takesForCache(entry) {
			stream.pushRepair(entry)
		}
		return true
	}
	stream := d.connections.forEvent(entry)
	if stream == nil {
		return true
	}
	if v.needsNoRun(entry) || d.copy.voice.isAboutGhost(entry) {
		stream.pushMuted(entry)
		return true
	}
	if !stream.takesForCache(entry) && !v.owns(entry.Pos) { // its cache would get the event out of order, or not at all
		return false
	}
	e := &Event{Entry: entry, stream: stream}
	switch d.decide(v, e) {
	case eventBlocks:
		return false
	case eventStaysHeld:
		d.hold(e)
	case eventDropped:
		stream.pushMuted(entry)
	case eventBegun:
		d.send(e, modeRun)
	}
	return true
}

// updatesCache reports whether a library needs an event even if no listener is called for it. It doesn't need an
// interaction, the voice server of an earlier connection, or an event whose content was erased.
func updatesCache(e *fsm.Entry) bool {
	return e.Type != discord.EventInteractionCreate && e.Type != discord.EventVoiceServerUpdate && !e.Blanked()
}

// begin marks an event as running. It reports false if the event has to wait.
func (d *delivery) begin(v *view, e *Event) bool {
	earlier, _ := v.consumer.Opened(e.Pos) // what earlier copies have reported about this event
	// Deaths counts the crashes in which the event was running. After several, it is a suspect, and has to run alone.
	suspect := earlier.Deaths >= fsm.AloneAfter && d.addons.reportEvents()
	again := e.Again || d.status.cameBeforeTakeover(e.Pos)
	if wait := d.findWait(v, e, again, suspect); wait != "" {
		d.nextEventWaitsFor = wait
		return false
	}
	d.beginPaced(e)
	e.Again = again
	e.suspect = suspect
	d.askToConfirm(e, earlier.Deaths)
	d.copy.life.judgeForDrain(v, e)
	d.markRunning(v, e)
	d.copy.interactions.begin(v, e)
	return true
}

// finish ends a running event. If timeout isn't 0, the add-on may have given the event up after that time.
func (d *delivery) finish(pos uint64, timeout time.Duration) {
	if e := d.markFinished(pos, timeout); e != nil {
		d.copy.interactions.end(e)
	}
}

// pingIfNeeded sends a WebSocket ping in two cases. A copy without an add-on gets a ping after its new events, which
// count as finished when the pong comes. A starting copy gets one ping when it has been sent all events so far, and the
// pong shows that it has caught up.
func (d *delivery) pingIfNeeded() {
	// If its predecessor hangs, a starting copy has to hold every event, and may have the most open events that are
	// allowed before it reaches the journal's end.
	gotAllItCan := d.cursor.caughtUp || d.events.isFull()
	forStartup := d.status.state == fsm.CopyStarting && d.copy.life.startup.catchUpPing == 0 && gotAllItCan
	forEvents := !d.addons.reportEvents() && d.events.needsPing(d.connections.lastPing)
	if forStartup {
		d.copy.life.startup.catchUpPing = d.connections.sendPing()
	} else if forEvents {
		d.connections.sendPing()
	}
}

// gotPong finishes the events that a copy without an add-on has read.
func (c *WorkerCopy) gotPong(s *Stream, ping uint64) {
	if c.addons.reportEvents() {
		return
	}
	for _, pos := range c.events.readBefore(s, ping) {
		c.delivery.finish(pos, 0)
	}
	c.reports.progressChanged = true
}
