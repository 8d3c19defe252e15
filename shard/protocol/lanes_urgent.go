package protocol

import "slices"

// A run is one handler's work on one event. A handler has a pool of slots, which limits how many of its runs go on at
// once, and a run may also wait behind earlier runs in a lane, such as that of a channel. A backlog can fill all slots.
// So some slots, the reserve, are kept for urgent runs: those that a person is waiting for. The runs ahead of an urgent
// run in its lane are "promoted", and count as urgent too.

const (
	// reserveShare is the part of a handler's slots that is kept for urgent runs: one slot in eight.
	reserveShare = 8
	// maxPromoted is the most runs that become urgent because an urgent run waits behind them in their lane. If there
	// are more, they are a backlog and none is promoted: they would be in the way of other lanes' urgent runs.
	maxPromoted = 8
)

// urgent reports whether a person waits for a run, or for a run behind it in its lane.
func (l *Lanes) urgent(t *pendingRun) bool {
	if t.promoted {
		return true
	}
	return l.Urgent != nil && l.Urgent(t.job.entry)
}

// mayUseReserve reports whether a run may take a slot of its handler's reserve.
func (l *Lanes) mayUseReserve(t *pendingRun) bool { return l.urgent(t) && !l.isCrowded(t.job.entry) }

// freePoolFor returns the pool from which a run that has just become ready may take a slot, or nil if the run has to
// wait.
func (l *Lanes) freePoolFor(t *pendingRun) *slotPool {
	p := l.poolOf(t)
	if len(p.queue) == 0 && l.hasSlot(p, t) {
		return p
	}
	if r := p.reserve; r != nil && r.used < r.limit && l.mayUseReserve(t) {
		return r
	}
	return nil
}

// awaitSlot has a run wait for a slot. An urgent run also waits for the reserve, and takes whichever slot is free
// first.
func (l *Lanes) awaitSlot(t *pendingRun) {
	p := l.poolOf(t)
	l.enqueueIn(p, t)
	if p.reserve != nil && l.mayUseReserve(t) {
		l.enqueueIn(p.reserve, t)
	}
}

// promoteBlockers is called with a run that was just added to its lane. If that run is urgent, the runs that it has to
// wait for become urgent too.
func (l *Lanes) promoteBlockers(last *pendingRun) {
	ln := last.lane
	// The difference counts the runs that are still in the lane, without last itself.
	if l.Urgent == nil || len(ln.runs)-ln.leftCount-1 > maxPromoted {
		return
	}
	// A run holds last up if the lane still waits for it, it belongs to another event, and this node has to run it.
	holdsUp := func(t *pendingRun) bool {
		return !ln.isPast(t) && !t.promoted && t.job != last.job && t.job.entry.Runner == l.Self
	}
	if !slices.ContainsFunc(ln.runs, holdsUp) || !l.Urgent(last.job.entry) {
		return
	}
	for _, t := range ln.runs {
		if !holdsUp(t) {
			continue
		}
		t.promoted = true
		if t.run != nil {
			l.promoted = append(l.promoted, t.run)
		} else if t.queued {
			l.ready = append(l.ready, t) // the run may take a slot of the reserve now
		}
	}
}

// TakePromoted returns the active runs that have become urgent since the last call, since a person waits behind them.
func (l *Lanes) TakePromoted() []*Run {
	runs := l.promoted
	l.promoted = nil
	return runs
}
