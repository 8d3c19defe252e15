package rest

import (
	"slices"
	"time"
)

// lane enforces the global limit of one identity. It reads no clock.
//
// A request holds a slot while it is in flight and for a second after its answer. Discord counts the
// request some time between sending and answer, so no second on Discord's clock sees more than limit
// requests. A window counted from the sending would let a slow request and the next window's first one
// arrive together. The price is throughput: limit/(1 s + latency) requests a second.
type lane struct {
	none       bool // no limit is enforced
	limit      int  // how many slots there are
	inflight   int
	spare      int         // slots reserved for the next leader, in case this one dies
	spareUntil time.Time   // until then this leader, being new, may use the spare slots
	cooling    []time.Time // when the slots of ended requests become free, ascending
	blocked    time.Time
	scope      Scope

	queue     []*waiter
	overtakes overtakes
	pace      time.Time // the time of the next background request: see paced
	timer     *time.Timer
}

// laneWindow is the time for which the global limit is counted.
const laneWindow = time.Second

// available is how many requests may be sent now.
func (l *lane) available(now time.Time) int {
	switch used := l.used(now); {
	case now.Before(l.blocked):
		return 0
	case l.none:
		return 1
	case now.Before(l.spareUntil):
		return l.limit - used
	default:
		return l.limit - used - l.spare
	}
}

// wakeAt is when a waiting request may next be sent if no answer arrives; zero if unknown.
func (l *lane) wakeAt(now time.Time) time.Time {
	switch {
	case now.Before(l.blocked):
		return l.blocked
	case l.paced(now):
		return l.pace
	case !l.none && len(l.cooling) > 0:
		return l.cooling[0]
	}
	return time.Time{}
}

// earliest is a lower bound of when the request with n others before it may be sent.
func (l *lane) earliest(now time.Time, n int, w *waiter) time.Time {
	at := now
	if l.blocked.After(at) {
		at = l.blocked
	}
	if w.req.Patient { // a slot is free within a second, and a new start would only cost it its position
		return at
	}
	if behind := n - max(l.available(now), 0); !l.none && behind >= 0 && len(l.cooling) > 0 {
		if next := l.cooling[min(behind, len(l.cooling)-1)]; next.After(at) {
			return next
		}
	}
	return at
}

// why names the limit that the lane's waiters wait for.
func (l *lane) why(time.Time, *waiter) Scope { return l.scope }

// done gives a slot back.
func (l *lane) done(now time.Time, a Answer) {
	l.inflight--
	switch {
	case a.Fate == Unsent:
	case a.orphan:
		l.holdUntil(1, now.Add(laneRest))
	default:
		l.holdUntil(1, now.Add(laneWindow+pad))
	}
}

// holdUntil holds n slots until a time.
func (l *lane) holdUntil(n int, until time.Time) {
	if !l.none && n > 0 {
		i, _ := slices.BinarySearchFunc(l.cooling, until, time.Time.Compare)
		l.cooling = slices.Insert(l.cooling, i, slices.Repeat([]time.Time{until}, min(n, 1<<16))...)
	}
}

// block obeys a 429 that is about more than one bucket.
func (l *lane) block(now time.Time, a Answer) {
	if until := now.Add(a.RetryAfter + pad); until.After(l.blocked) {
		l.blocked = until
		l.scope = a.Scope
	}
}

// push puts a waiter into the queue.
func (l *lane) push(w *waiter) { l.queue = slices.Insert(l.queue, w.position(l.queue), w) }

// used returns how many slots are taken.
func (l *lane) used(now time.Time) int {
	done := 0
	for done < len(l.cooling) && !l.cooling[done].After(now) {
		done++
	}
	l.cooling = slices.Delete(l.cooling, 0, done)
	return l.inflight + len(l.cooling)
}

// remove takes a waiter out of the queue.
func (l *lane) remove(w *waiter) {
	l.queue = slices.DeleteFunc(l.queue, func(o *waiter) bool { return o == w })
}
