package protocol

import (
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/worker/lookahead"
)

// A copy holds an event that it may yet have to run, so that later events needn't wait for it. It holds the unfinished
// events of other copies, and some of its own: those that wait (queue.go), an interaction whose deferral is in doubt,
// and an event that it leaves to an older copy.
//
// The add-on lets a held event update the library's cache, and keeps the calls of its listeners. No cache needs an
// interaction, so the node keeps that until it runs.

// outcome is what becomes of an event in one step.
type outcome uint8

const (
	eventStaysHeld outcome = iota // nothing is decided yet
	eventDropped                  // the event is finished elsewhere, too old, or missed
	eventBegun                    // the copy runs the event now
	eventBlocks                   // the copy is to run the event, but not yet; later events wait behind it
)

// isKeptAtNode reports whether the program gets an event only when it runs.
func (e *Event) isKeptAtNode() bool {
	return e.Type == discord.EventInteractionCreate || !e.stream.withAddon
}

func (d *delivery) hold(e *Event) {
	if e.isKeptAtNode() {
		d.events.add(e)
	} else {
		d.send(e, modeHold)
	}
}

// settleHeldEvents drops the held events that another copy has finished, and runs those whose turn has come. It reports
// whether one of them makes new events wait.
func (d *delivery) settleHeldEvents(v *view) (blocks bool) {
	d.queueWaits = false
	if !d.events.anyIsHeld() {
		d.passed = lookahead.Newest{}
		d.lastWaiting = nil
		return false
	}
	var dropped []*Event
	for _, e := range d.events.all {
		if e.isRunning() || e.stream.over {
			continue
		}
		switch d.settleHeld(v, e, blocks) {
		case eventStaysHeld:
		case eventBlocks:
			blocks = true
		case eventDropped:
			e.state = eventFinished
			dropped = append(dropped, e)
		case eventBegun:
			d.release(e)
		}
	}
	d.drop(dropped)
	return blocks
}

// settleHeld decides on one held event. earlierBlocks means that an event before it has to wait.
func (d *delivery) settleHeld(v *view, e *Event, earlierBlocks bool) outcome {
	if v.isFinished(e.Entry) || d.copy.lingering.settleDelegated(e) || d.copy.voice.isAboutGhost(e.Entry) {
		return eventDropped
	}
	if earlierBlocks || e.isDelegated() || (e.isQueued && d.queueWaits) {
		return eventStaysHeld
	}
	return d.decide(v, e)
}

// decide is the one place that decides whether an unfinished event runs, and begins it.
func (d *delivery) decide(v *view, e *Event) outcome {
	c := d.copy
	switch {
	case !v.owns(e.Pos) || c.interactions.hasDeferralInDoubt(v, e.Entry):
		return eventStaysHeld
	case c.absence.skipIfMissed(v, e.Entry) || c.interactions.skipIfStale(v, e.Entry):
		return eventDropped
	case c.lingering.delegate(e):
		return eventStaysHeld
	case !e.isQueued && d.joinsQueue(v, e):
		e.isQueued = true
		d.queueWaits = true
		d.noteWaiting(e)
		d.host.stepAgain()
		return eventStaysHeld
	case e.Type == discord.EventInteractionCreate && d.cursor.read < d.cursor.guildsAt && !d.events.isFull():
		// It is older than the library's cache, and release needs the changes in between.
		if !d.cursor.takesNoMore {
			d.host.stepAgain()
		}
		return eventStaysHeld
	case d.waitsBehindOwnUser(v, e):
		return eventStaysHeld
	case d.begin(v, e):
		return eventBegun
	case e.isQueued:
		d.queueWaits = true
		return eventStaysHeld
	}
	return eventBlocks
}

// release has the program run an event that was held.
func (d *delivery) release(e *Event) {
	if e.isKeptAtNode() {
		e.stream.pushEvent(d.passed.Refresh(e.Entry), modeRun)
	} else {
		e.stream.order(orders{Run: []uint64{e.Pos}})
	}
}

// drop removes held events. They are ordered by position.
func (d *delivery) drop(events []*Event) {
	if len(events) == 0 {
		return
	}
	d.reports.progressChanged = d.reports.progressChanged || d.status.hasServed
	for _, s := range d.connections.streams {
		var o orders
		for _, e := range events {
			if e.stream == s && !e.isKeptAtNode() {
				o.Drop = append(o.Drop, e.Pos)
			}
		}
		if len(o.Drop) > 0 {
			s.order(o)
		}
	}
	d.events.all = slices.DeleteFunc(d.events.all, func(e *Event) bool {
		isNext := len(events) > 0 && events[0] == e
		if isNext {
			events = events[1:]
		}
		return isNext
	})
}
