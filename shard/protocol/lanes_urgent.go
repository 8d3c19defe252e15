package protocol

import "slices"

const (
	// reserveShare says that one in so many of a handler's places is kept for urgent turns.
	reserveShare = 8
	// maxHurried is how many turns may be before an urgent one in its lane, and be hurried for its sake. More are a
	// backlog, which would be in the way of other lanes' urgent turns.
	maxHurried = 8
)

// urgent reports whether a person waits for a turn, or for one behind it.
func (l *Lanes) urgent(t *want) bool { return t.hurried || l.Urgent != nil && l.Urgent(t.job.entry) }

// placeFor returns the places of which a turn that has just become ready may take one, or nil if it has to wait.
func (l *Lanes) placeFor(t *want) *places {
	p := l.placesOf(t)
	if len(p.queue) == 0 && l.room(p, t) {
		return p
	}
	if r := p.reserve; r != nil && r.used < r.limit && l.urgent(t) {
		return r
	}
	return nil
}

// await has a turn wait for a place. An urgent one takes whichever comes first, of the reserve or of the others.
func (l *Lanes) await(t *want) {
	p := l.placesOf(t)
	l.crowd(p, t)
	if p.reserve != nil && l.urgent(t) {
		l.crowd(p.reserve, t)
	}
}

// hurryBefore makes the turns urgent that an urgent one has to wait for. It is the last in its lane.
func (l *Lanes) hurryBefore(last *want) {
	ln := last.lane
	if l.Urgent == nil || len(ln.turns)-ln.left-1 > maxHurried {
		return
	}
	holdsUp := func(t *want) bool {
		return !ln.over(t) && !t.hurried && t.job != last.job && t.job.entry.Runner == l.Self
	}
	if !slices.ContainsFunc(ln.turns, holdsUp) || !l.Urgent(last.job.entry) {
		return
	}
	for _, t := range ln.turns {
		if !holdsUp(t) {
			continue
		}
		t.hurried = true
		if t.run != nil {
			l.hurried = append(l.hurried, t.run)
		} else if t.queued {
			l.ready = append(l.ready, t) // it may take a place of the reserve now
		}
	}
}

// Hurried returns the running turns that have become urgent since the last call, since a person waits behind them.
func (l *Lanes) Hurried() []*Turn {
	turns := l.hurried
	l.hurried = nil
	return turns
}
