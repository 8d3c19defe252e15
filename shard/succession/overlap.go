// Package succession (not public API) compares two gateway sessions that get the events of the same guilds, so that a
// new session can replace an old one without losing or repeating an event.
//
// Discord numbers each session's events separately. The sessions carry the same payloads, in each guild's order, and
// either may be some seconds behind the other. Overlap says when the new session may take over, and from which event
// on. It also says which of the events still to come have been applied already: docs/design/succession.md.
//
// The package compares events by a hash of their contents, the fingerprint. Callers pass the time in. It does no I/O.
package succession

import "time"

// Time is an instant of a clock that never stands still or goes back.
type Time = time.Duration

// Overlap follows an old session and the new session that is to succeed it. One goroutine uses it.
//
// Equal events can't be told apart, so they are counted. A burst is a series of equal events with no pause as long as
// span between them. Neither session lags behind the other by more than span. So when a burst is over, both sessions
// have delivered all of it, and a later burst of the same events is a new one for both sessions.
type Overlap struct {
	span           Time
	comparableFrom Time // a burst that began before this time may be older than the new session
	caughtUpTo     Time // both sessions have delivered all that Discord had sent by this time
	bursts         map[uint64]*burst
	recent         []moment // when events were read, the oldest first
	old            []event  // the old session's events that are read and not committed yet
	new            []event  // the new session's events, from the first that isn't known to be applied
	lastNewSeq     int64    // the sequence number last read from the new session
	lastOldSeq     int64    // the highest sequence number read from the old session
	oldLackedEvent bool     // the old session lacked an event that the new one had
	awaitsGuilds   bool     // the new session hasn't got all of its guilds yet
	oldEnded       bool     // the old session brings nothing more
}

// burst counts equal events.
type burst struct {
	fingerprint uint64
	first, last Time // when its first and its last event were read
	old, new    int  // how many each session has brought
	committed   int  // how many of the old session's are committed
	over        bool // the burst has ended, and all of its events are applied
}

// moment says that an event of a burst was read at a time.
type moment struct {
	at Time
	b  *burst
}

// event is an event of a session.
type event struct {
	s, prev int64 // its sequence number, and that of the event before it
	at      Time
	b       *burst // nil for what only the new session brings
	n       int    // it is the new session's nth event of the burst, counted from 1
	own     uint64 // the fingerprint of an event that only starts the new session, else 0
}

// New starts a comparison; s is the new session's first sequence, and span the largest lag between two
// sessions. Call it before IDENTIFY, so that it sees the old session's copy of every event of the new one.
func New(now, span Time, s int64) *Overlap {
	return &Overlap{
		span: span, comparableFrom: now + span, caughtUpTo: now, bursts: make(map[uint64]*burst), lastNewSeq: s,
	}
}

// Begun reports the new session's READY and its sequence.
func (o *Overlap) Begun(now Time, s int64) {
	o.comparableFrom = now + o.span
	o.lastNewSeq = s
}

// guildPause is for how many spans Discord may pause between two guilds of a new session. A guild that hasn't come by
// then counts as unavailable.
const guildPause = 3

// Loading reports that the new session has got READY or one of its guilds, and whether more guilds are to come. A
// session gets no events of a guild before the guild itself, so the comparison begins anew.
func (o *Overlap) Loading(now Time, more bool) {
	o.awaitsGuilds = more
	o.Restart(now)
}

// Restart restarts the comparison, because one of the sessions may be missing events for now.
func (o *Overlap) Restart(now Time) {
	if o.oldEnded {
		return // the old session is over, so every further event is new
	}
	o.comparableFrom = now + o.span
	if o.awaitsGuilds {
		o.comparableFrom = now + guildPause*o.span
	}
	if !o.oldLackedEvent {
		return
	}
	o.oldLackedEvent = false
	for _, b := range o.bursts {
		if b.last+o.span <= o.caughtUpTo { // the old session may still deliver the burst's events
			o.touch(now, b)
		}
	}
}

// CaughtUp reports that both sessions have delivered all that Discord had sent by a time. Only CaughtUp ends a burst.
// The passing of time can't, since a connection or its reader may stall.
func (o *Overlap) CaughtUp(at Time) {
	o.caughtUpTo = max(o.caughtUpTo, at)
	o.advance()
}

// ComparableFrom returns the time that CaughtUp must reach before the sessions can agree.
func (o *Overlap) ComparableFrom() Time { return o.comparableFrom }

// End reports that the old session is over, and that its events after s will never be committed.
// It returns whether the new session has run long enough to continue without a gap.
func (o *Overlap) End(s int64) bool {
	for len(o.old) > 0 && o.old[len(o.old)-1].s > s {
		o.old[len(o.old)-1].b.old--
		o.old = o.old[:len(o.old)-1]
	}
	o.oldEnded = o.caughtUpTo >= o.comparableFrom
	return o.oldEnded
}

// Old takes an event of the old session; mark is its fingerprint. An event that wasn't committed may come again on
// another connection, under the same sequence number s.
func (o *Overlap) Old(now Time, s int64, mark uint64) {
	b := o.burst(now, mark)
	if s <= o.lastOldSeq {
		return
	}
	o.lastOldSeq = s
	b.old++
	o.old = append(o.old, event{s: s, at: now, b: b})
}

// Committed says that the old session's events up to a number are applied.
func (o *Overlap) Committed(s int64) {
	n := 0
	for ; n < len(o.old) && o.old[n].s <= s; n++ {
		o.old[n].b.committed++
	}
	o.old = o.old[n:]
}

// New takes an event of the new session.
func (o *Overlap) New(now Time, s int64, mark uint64) {
	b := o.burst(now, mark)
	b.new++
	o.appendNew(event{s: s, at: now, b: b, n: b.new})
}

// Own takes an event that belongs to the new session itself, such as the guilds that the session begins with.
func (o *Overlap) Own(s int64, mark uint64) { o.appendNew(event{s: s, own: mark}) }

// Extra takes an event of a kind that the old session doesn't get.
func (o *Overlap) Extra(s int64) { o.appendNew(event{s: s}) }

func (o *Overlap) appendNew(e event) {
	e.prev = o.lastNewSeq
	o.lastNewSeq = e.s
	o.new = append(o.new, e)
}

// burst returns the burst that an event read now belongs to.
func (o *Overlap) burst(now Time, mark uint64) *burst {
	b := o.bursts[mark]
	if b == nil {
		b = &burst{fingerprint: mark, first: now}
		o.bursts[mark] = b
	}
	o.touch(now, b)
	return b
}

// touch keeps a burst open for another span from now.
func (o *Overlap) touch(now Time, b *burst) {
	b.last = now
	o.recent = append(o.recent, moment{now, b})
}

// advance ends the bursts that have had no event for a span.
func (o *Overlap) advance() {
	n := 0
	for ; n < len(o.recent) && o.recent[n].at+o.span <= o.caughtUpTo; n++ {
		if m := o.recent[n]; m.b.last == m.at && !m.b.over {
			o.endBurst(m.b)
		}
	}
	o.recent = o.recent[n:]
}

// endBurst ends a burst that has had no event for a span, unless some of its events still have to be applied.
func (o *Overlap) endBurst(b *burst) {
	sure := b.first >= o.comparableFrom
	switch {
	case b.committed < b.old:
		o.touch(o.caughtUpTo, b) // the old session's events aren't all committed, as when there is no leader
		return
	case b.new > b.old: // the old session lacks an event, which has to come from the new session
		b.first = max(b.first, o.comparableFrom)
		o.oldLackedEvent = true
		return
	case sure && b.old > b.new:
		// The new session lacks an event, or is further behind than it may be.
		o.Restart(o.caughtUpTo)
	}
	b.over = true
	delete(o.bursts, b.fingerprint)
}

// Ready reports whether the new session may take over: each event that one session has delivered
// has arrived on the other, or is certain to.
func (o *Overlap) Ready(now Time) bool {
	if o.caughtUpTo < o.comparableFrom {
		return false
	}
	if len(o.old) > 0 && o.old[0].at+o.span/2 <= now {
		return false // an event of the old session has waited long for its commit
	}
	for _, b := range o.bursts {
		if b.first < o.comparableFrom {
			return false
		}
	}
	return true
}

// applied reports whether an event of the new session is known to need no applying: the old session's copy of it has
// been applied, or it is an event that only the new session gets.
func (o *Overlap) applied(e *event) bool {
	if e.b == nil || e.b.over {
		return true
	}
	return e.b.first >= o.comparableFrom && e.n <= e.b.committed
}

// probablyApplied is like applied, but guesses about an event whose burst began too early to be compared. Such an event
// counts as applied if the old session has committed as many of the burst's events, or if it is older than a span.
func (o *Overlap) probablyApplied(e *event, now Time) bool {
	if o.applied(e) {
		return true
	}
	if e.b.first >= o.comparableFrom {
		return false
	}
	return e.n <= e.b.committed || e.at+o.span <= now
}

// Settled returns the new session's sequence up to which all events are applied, and can be dropped.
func (o *Overlap) Settled() int64 {
	n := 0
	for n < len(o.new) && o.applied(&o.new[n]) {
		n++
	}
	o.new = o.new[n:]
	if len(o.new) == 0 {
		return o.lastNewSeq
	}
	return o.new[0].prev
}

// Cut is where the new session takes over.
type Cut struct {
	// From is the sequence number of the new session after which its events count.
	From int64
	// Owed are the fingerprints of events after From that have been applied already, with how
	// often each will come.
	Owed map[uint64]uint32
}

// Cut returns where the new session takes over, given what is committed of the old session now. Until Ready reports
// true, the result is a guess: see probablyApplied.
func (o *Overlap) Cut(now Time) Cut {
	c := Cut{From: o.lastNewSeq, Owed: make(map[uint64]uint32)}
	foundFrom := false
	for i := range o.new {
		e := &o.new[i]
		if !o.probablyApplied(e, now) {
			if !foundFrom {
				foundFrom = true
				c.From = e.prev
			}
			continue
		}
		if !foundFrom {
			continue // the event comes before the cut
		}
		switch {
		case e.b != nil:
			c.Owed[e.b.fingerprint]++
		case e.own != 0:
			c.Owed[e.own]++
		}
	}
	for mark, b := range o.bursts {
		if b.committed > b.new {
			c.Owed[mark] += uint32(b.committed - b.new)
		}
	}
	return c
}
