package rest

import "time"

// waiter is a request in a localLimiter: it waits for its bucket or for the global limit, or has its permit.
type waiter struct {
	limiter  *localLimiter
	req      Request
	deadline time.Time // zero: none
	entered  time.Time // when it began to wait here
	bucket   *bucket   // use bucket.current(): another bucket may have absorbed this one
	slotAt   time.Time // when it got its slot in the bucket; zero if that isn't known
	// onSettled, if set, is called instead of closing ready, under the limiter's lock.
	onSettled func(error)
	lane      *lane
	stage     stage
	err       error         // set before ready is closed
	ready     chan struct{} // closed when the stage is settled
}

// stage is where a waiter is.
type stage uint8

const (
	inBucket stage = iota // in its bucket's queue
	inLane                // has its slot in the bucket, waits in its lane's queue
	settled               // has its permit or its error
)

// settle grants the permit, or fails the request with an error.
func (w *waiter) settle(err error) {
	w.stage = settled
	w.err = err
	if w.onSettled != nil {
		w.onSettled(err)
		return
	}
	close(w.ready)
}

// tooLate fails the waiter, and returns true, if its turn comes at the time at, and that is after its deadline.
func (w *waiter) tooLate(now, at time.Time, scope Scope) bool {
	deadline := w.deadline
	if w.req.Patient { // the time that it has waited doesn't count
		deadline = deadline.Add(now.Sub(w.entered))
	}
	missesDeadline := !w.deadline.IsZero() && at.After(deadline)
	if !missesDeadline || !at.After(now) {
		return false
	}
	if w.stage == inLane {
		w.bucket.current().inflight--
	}
	w.settle(&RateLimitError{RetryAfter: at.Sub(now), Route: w.req.Template, Scope: scope})
	return true
}

// failLateWaiters fails the waiters of a queue that would miss their deadlines, and returns the others.
func failLateWaiters(
	queue []*waiter, now time.Time, why func(time.Time, *waiter) Scope,
	earliest func(time.Time, int, *waiter) time.Time,
) []*waiter {
	kept := queue[:0]
	for _, w := range queue {
		if !w.tooLate(now, earliest(now, len(kept), w), why(now, w)) {
			kept = append(kept, w)
		}
	}
	clear(queue[len(kept):])
	return kept
}
