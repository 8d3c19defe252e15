package rest

import (
	"slices"
	"time"
)

// lane enforces Discord's global limit for one Identity. A request that has its slot in a bucket waits here for a slot
// of the global limit. A lane reads no clock.
//
// A request holds a slot while it is in flight and for a second after its answer. Discord counts the request some time
// between sending and answer, so no second on Discord's clock sees more than limit requests. If the second were counted
// from the sending, a slow request could reach Discord together with the request that takes its slot next. The price is
// a lower throughput: limit/(1 s + latency) requests a second.
type lane struct {
	unlimited    bool // no limit is enforced
	limit        int  // how many slots there are
	inflight     int
	spare        int         // slots reserved for the cluster's next leader, in case this one dies
	spareUntil   time.Time   // until then this leader, being new, may use the spare slots
	cooling      []time.Time // when the slots of ended requests become free, ascending
	blockedUntil time.Time   // a 429 forbids all requests until then
	scope        Scope       // of that 429

	queue            []*waiter
	overtakes        overtakes
	nextBackgroundAt time.Time   // when the next background request is due: see paced
	timer            *time.Timer // fires when the queue may move on
}

// laneWindow is the time for which the global limit is counted.
const laneWindow = time.Second

// available is how many requests may be sent now.
func (l *lane) available(now time.Time) int {
	switch used := l.used(now); {
	case now.Before(l.blockedUntil):
		return 0
	case l.unlimited:
		return 1
	case now.Before(l.spareUntil):
		return l.limit - used
	default:
		return l.limit - used - l.spare
	}
}

// wakeAt is when a waiting request may next be sent if no answer arrives. It is zero if only an answer can tell.
func (l *lane) wakeAt(now time.Time) time.Time {
	switch {
	case now.Before(l.blockedUntil):
		return l.blockedUntil
	case l.paced(now):
		return l.nextBackgroundAt
	case !l.unlimited && len(l.cooling) > 0:
		return l.cooling[0]
	}
	return time.Time{}
}

// earliest is a lower bound of when the waiter w may be sent, if n others are before it in the queue.
func (l *lane) earliest(now time.Time, n int, w *waiter) time.Time {
	at := now
	if l.blockedUntil.After(at) {
		at = l.blockedUntil
	}
	if w.req.Patient {
		// A patient request (see Request.Patient) isn't failed because the queue is long. Some slot is free within a
		// second, and a request that failed and began anew would only lose its position in the queue.
		return at
	}
	if behind := n - max(l.available(now), 0); !l.unlimited && behind >= 0 && len(l.cooling) > 0 {
		if next := l.cooling[min(behind, len(l.cooling)-1)]; next.After(at) {
			return next
		}
	}
	return at
}

// why names the limit that the lane's waiters wait for.
func (l *lane) why(time.Time, *waiter) Scope { return l.scope }

// done ends a request. Its slot is free at once only if the request wasn't sent.
func (l *lane) done(now time.Time, a Answer) {
	l.inflight--
	if a.Fate == Unsent {
		return
	}
	if a.orphan {
		l.holdUntil(1, now.Add(laneRest))
		return
	}
	l.holdUntil(1, now.Add(laneWindow+resetMargin))
}

// holdUntil holds n slots until a time.
func (l *lane) holdUntil(n int, until time.Time) {
	if !l.unlimited && n > 0 {
		i, _ := slices.BinarySearchFunc(l.cooling, until, time.Time.Compare)
		l.cooling = slices.Insert(l.cooling, i, slices.Repeat([]time.Time{until}, min(n, 1<<16))...)
	}
}

// block obeys a 429 that is about more than one bucket.
func (l *lane) block(now time.Time, a Answer) {
	if until := now.Add(a.RetryAfter + resetMargin); until.After(l.blockedUntil) {
		l.blockedUntil = until
		l.scope = a.Scope
	}
}

// push puts a waiter into the queue.
func (l *lane) push(w *waiter) { l.queue = slices.Insert(l.queue, w.position(l.queue), w) }

// used returns how many slots are taken. It also forgets the slots that have become free.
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
