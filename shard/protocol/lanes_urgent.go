package protocol

import "slices"

const (
	// reserveShare says that one in so many of a handler's slots is kept for urgent runs.
	reserveShare = 8
	// maxPromoted is how many runs may be before an urgent one in its lane, and be promoted for its sake. More are a
	// backlog, which would be in the way of other lanes' urgent runs.
	maxPromoted = 8
)

// urgent reports whether a person waits for a run, or for one behind it.
func (l *Lanes) urgent(t *pendingRun) bool {
	return t.promoted || l.Urgent != nil && l.Urgent(t.job.entry)
}

// freePoolFor returns the slots of which a run that has just become ready may take one, or nil if it has to wait.
func (l *Lanes) freePoolFor(t *pendingRun) *slotPool {
	p := l.poolOf(t)
	if len(p.queue) == 0 && l.hasSlot(p, t) {
		return p
	}
	if r := p.reserve; r != nil && r.used < r.limit && l.urgent(t) {
		return r
	}
	return nil
}

// awaitSlot has a run wait for a slot. An urgent one takes whichever comes first, of the reserve or of the others.
func (l *Lanes) awaitSlot(t *pendingRun) {
	p := l.poolOf(t)
	l.enqueueIn(p, t)
	if p.reserve != nil && l.urgent(t) {
		l.enqueueIn(p.reserve, t)
	}
}

// promoteBlockers makes the runs urgent that an urgent one has to wait for. It is the last in its lane.
func (l *Lanes) promoteBlockers(last *pendingRun) {
	ln := last.lane
	if l.Urgent == nil || len(ln.runs)-ln.left-1 > maxPromoted {
		return
	}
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
			l.ready = append(l.ready, t) // it may take a slot of the reserve now
		}
	}
}

// TakePromoted returns the active runs that have become urgent since the last call, since a person waits behind them.
func (l *Lanes) TakePromoted() []*Run {
	runs := l.promoted
	l.promoted = nil
	return runs
}
