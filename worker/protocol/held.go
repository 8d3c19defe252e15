package protocol

import "slices"

// A copy holds an event that it may yet have to run: the add-on lets the event update the library's cache, and keeps
// the calls of its listeners. A copy holds the unfinished events of other copies, and two kinds of its own: an
// interaction that looks too old to run, until the node knows whether another node has deferred it, and an event that
// it leaves to an older copy.

// heldOutcome is what becomes of a held event in one step.
type heldOutcome uint8

const (
	heldStays   heldOutcome = iota // nothing is decided yet
	heldDropped                    // the event is finished elsewhere, too old, or superseded
	heldBegun                      // the copy runs the event now
	heldWaits                      // the copy is to run the event, but not yet; later events wait behind it
)

// settleHeldEvents drops the held events that another copy has finished, and runs those that have passed to this copy.
// It reports whether an event that has passed to this copy can't begin yet. New events then have to wait too.
func (d *delivery) settleHeldEvents(v *view) (waits bool) {
	if !d.events.anyIsHeld() {
		return false
	}
	toSend := map[*Stream]orders{}
	d.events.all = slices.DeleteFunc(d.events.all, func(e *Event) (drop bool) {
		if e.isRunning() || e.stream.over {
			return false
		}
		o := toSend[e.stream]
		outcome := d.settleHeld(v, e, waits)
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
	for _, s := range d.connections.streams {
		if o, ok := toSend[s]; ok {
			s.order(o)
		}
	}
	return waits
}

// settleHeld decides on one held event. earlierWaits means that an event before it has to wait.
func (d *delivery) settleHeld(v *view, e *Event, earlierWaits bool) heldOutcome {
	if v.isFinished(e.Entry) || d.copy.lingering.settleDelegated(e) || d.copy.voice.isAboutGhost(e.Entry) {
		return heldDropped
	}
	if earlierWaits || e.isDelegated() || !v.owns(e.Pos) {
		return heldStays
	}
	if d.copy.interactions.mayHaveUnseenDeferral(v, e.Entry) {
		return heldStays
	}
	isSkipped, isKnown := d.copy.superseding.skipIfOver(v, e.Entry)
	if !isKnown {
		return heldWaits
	}
	if isSkipped || d.copy.interactions.skipIfStale(v, e.Entry) {
		return heldDropped
	}
	if d.leavesToOlderCopy(e) {
		return heldStays
	}
	if !d.begin(v, e) {
		return heldWaits
	}
	return heldBegun
}

// leavesToOlderCopy reports whether an event belongs to a conversation of a replaced copy, which then runs it. That
// happens only with an overlap: see delegation.go.
func (d *delivery) leavesToOlderCopy(e *Event) bool { return d.copy.lingering.delegate(e) }
