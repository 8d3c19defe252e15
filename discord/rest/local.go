package rest

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"
)

const (
	// maxRoutes bounds the learned routes, since the proxy's clients may ask for any path.
	maxRoutes = 4096
	// firstSweep is the number of buckets that triggers the first sweep.
	firstSweep = 1024
	// exemptLane is the lane of requests that are exempt from the global limit.
	exemptLane = identities
)

// localLimiter is the Limiter of one node. A request waits twice: first in the queue of its bucket, and then in the
// lane of its identity, which enforces the global limit. The first wait depends only on its own bucket, and the second
// is the same for all buckets, so no bucket waits for another.
type localLimiter struct {
	mu      sync.Mutex // guards all below, and is never held while anything waits
	buckets map[bucketKey]*bucket
	routes  map[string]string // what Discord calls the bucket of a route
	kinds   map[string]*kind  // how the buckets of a name refill
	lanes   [identities + 1]*lane
	sweepAt int // the number of buckets at which the next sweep is due
	closed  bool
	mode    mode
}

var (
	_ Limiter = (*localLimiter)(nil)
	_ Permit  = (*waiter)(nil)
)

// newLocalLimiter returns a limiter that knows no bucket yet.
func newLocalLimiter(globalPerSecond int) *localLimiter {
	l := &localLimiter{
		buckets: map[bucketKey]*bucket{}, routes: map[string]string{}, kinds: map[string]*kind{}, sweepAt: firstSweep,
	}
	for i := range l.lanes {
		l.lanes[i] = &lane{limit: globalPerSecond}
	}
	l.lanes[exemptLane].unlimited = true
	return l
}

func (l *localLimiter) setLimit(perSecond int, now time.Time) {
	for _, lane := range l.lanes[:identities] {
		lane.limit = perSecond
		lane.unlimited = perSecond >= Unlimited
		l.pumpLane(lane, now)
	}
}

// Acquire implements Limiter.
func (l *localLimiter) Acquire(ctx context.Context, r Request) (Permit, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	w := l.waiter(ctx, r)
	l.mu.Lock()
	l.enter(w, time.Now())
	l.mu.Unlock()
	return l.wait(ctx, w)
}

// waiter returns a request that has entered no queue yet.
func (l *localLimiter) waiter(ctx context.Context, r Request) *waiter {
	w := &waiter{limiter: l, req: r, ready: make(chan struct{}), lane: l.lanes[r.Identity]}
	if r.Exempt {
		w.lane = l.lanes[exemptLane]
	}
	w.deadline, _ = ctx.Deadline()
	return w
}

// wait returns when a waiter has its permit or its error, or its context is done.
func (l *localLimiter) wait(ctx context.Context, w *waiter) (Permit, error) {
	select {
	case <-w.ready:
	case <-ctx.Done():
		if l.leave(w) {
			return nil, ctx.Err()
		}
	}
	if w.err != nil {
		return nil, w.err
	}
	return w, nil
}

// enter puts a waiter into its bucket's queue, or fails it if it would miss its deadline. The caller holds the lock.
func (l *localLimiter) enter(w *waiter, now time.Time) {
	if l.closed {
		w.settle(ErrClosed)
		return
	}
	b := l.find(w.req)
	b.used = now
	w.entered = now
	position := b.push(w)
	if w.tooLate(now, b.earliest(now, position, w), b.why(now, w)) ||
		w.tooLate(now, w.lane.blockedUntil, w.lane.scope) {
		b.remove(w)
		return
	}
	l.pump(b, now)
}

// leave takes a waiter whose context is done out of its queue. It returns false if the waiter has already got its
// permit or its error, which then counts.
func (l *localLimiter) leave(w *waiter) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if w.stage == settled {
		return false
	}
	l.withdraw(w, time.Now())
	return true
}

// withdraw removes a waiter that is still waiting from its queue. If it had a slot in its bucket, that is free again.
func (l *localLimiter) withdraw(w *waiter, now time.Time) {
	b := w.bucket.current()
	if w.stage == inLane {
		w.lane.remove(w)
		b.inflight--
	} else {
		b.remove(w)
	}
	w.stage = settled
	l.pump(b, now)
}

// stopped returns until when a 429 forbids a request, and the scope of that 429.
func (l *localLimiter) stopped(r Request) (time.Time, Scope) {
	lane := l.lanes[r.Identity]
	if s := l.find(r).stopOf(r); s.until.After(lane.blockedUntil) {
		return s.until, s.scope
	}
	return lane.blockedUntil, lane.scope
}

// countRemote counts a request that another node has allowed as being in flight. placed is when the request got its
// slot, or zero if that is unknown.
func (l *localLimiter) countRemote(r Request, placed time.Time) *waiter {
	w := &waiter{limiter: l, req: r, bucket: l.find(r), slotAt: placed, lane: l.lanes[r.Identity], stage: settled}
	w.bucket.inflight++
	w.lane.inflight++
	return w
}

// evict fails all waiters with errMoved, so that they ask the node that counts now. Exempt waiters stay.
func (l *localLimiter) evict() {
	var out []*waiter
	for key, b := range l.buckets {
		if !key.exempt {
			out = append(out, b.queue...)
			b.queue = nil
		}
	}
	for _, lane := range l.lanes[:identities] {
		for _, w := range lane.queue {
			w.bucket.current().inflight--
		}
		out = append(out, lane.queue...)
		lane.queue = nil
	}
	for _, w := range out {
		w.settle(errMoved)
	}
}

// Done implements Permit.
func (w *waiter) Done(a Answer) {
	l := w.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	l.done(w, a, time.Now())
}

// done records the end of a request.
func (l *localLimiter) done(w *waiter, a Answer, now time.Time) {
	l.leaveBucket(w, a, now)
	l.leaveLane(w.lane, a, now)
	l.sweep(now)
}

// leaveBucket records the end of a request in its bucket.
func (l *localLimiter) leaveBucket(w *waiter, a Answer, now time.Time) {
	b := w.bucket.current()
	b.inflight--
	target := b
	if a.Fate == Answered && a.Bucket != "" {
		target = l.learn(b, w.req, a.Bucket, now)
	}
	target.observe(now, w, a)
	if a.Status == http.StatusTooManyRequests {
		target.queue = failLateWaiters(target.queue, now, target.why, target.earliest)
	}
	l.pump(target, now)
	l.pump(b.current(), now)
}

// leaveLane records the end of a request in its lane. After a global 429, it at once fails the waiters that would now
// miss their deadlines.
func (l *localLimiter) leaveLane(own *lane, a Answer, now time.Time) {
	own.done(now, a)
	if a.Status == http.StatusTooManyRequests && a.Scope == ScopeGlobal {
		own.block(now, a)
		own.queue = failLateWaiters(own.queue, now, own.why, own.earliest)
	}
	l.pumpLane(own, now)
}

// pump moves the waiters of a bucket on to their lanes while the bucket has room, and sets the bucket's timer for the
// rest.
func (l *localLimiter) pump(b *bucket, now time.Time) {
	for i := b.next(now); i >= 0 && !l.closed; i = b.next(now) {
		w := b.queue[i]
		if b.available(now) <= 0 {
			if !w.req.Background && b.takeBack(w.lane) {
				continue
			}
			break
		}
		b.queue = slices.Delete(b.queue, i, i+1)
		b.overtakes.count(w, b.queue)
		b.inflight++
		w.slotAt = now
		l.enterLane(w, now)
	}
	needsTimer := len(b.queue) > 0 && !b.mode.held
	l.arm(&b.timer, needsTimer, b.wakeAt(now), now, func(now time.Time) { l.pump(b.current(), now) })
}

// enterLane moves a waiter that has its slot in a bucket to its lane, or fails it if it would miss its deadline.
func (l *localLimiter) enterLane(w *waiter, now time.Time) {
	w.stage = inLane
	if w.tooLate(now, w.lane.earliest(now, w.position(w.lane.queue), w), w.lane.scope) {
		return
	}
	w.lane.push(w)
	l.pumpLane(w.lane, now)
}

// pumpLane grants permits while the lane has room.
func (l *localLimiter) pumpLane(lane *lane, now time.Time) {
	for len(lane.queue) > 0 && !l.closed && lane.available(now) > 0 && !lane.paced(now) {
		lane.grant(now).settle(nil)
	}
	lane.used(now) // drops the slots that are free again, so that no timer is set for them
	l.arm(&lane.timer, len(lane.queue) > 0, lane.wakeAt(now), now, func(now time.Time) { l.pumpLane(lane, now) })
}

// arm sets a queue's timer to call pump at the time at. It stops the timer instead if nothing is waiting, or at is
// zero.
func (l *localLimiter) arm(t **time.Timer, waiting bool, at, now time.Time, pump func(time.Time)) {
	if !waiting || at.IsZero() || l.closed {
		if *t != nil {
			(*t).Stop()
		}
		return
	}
	if *t != nil {
		(*t).Reset(at.Sub(now))
		return
	}
	*t = time.AfterFunc(at.Sub(now), func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		pump(time.Now())
	})
}

// close fails all waiters.
func (l *localLimiter) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	for _, b := range l.buckets {
		l.drop(&b.queue, b.timer)
	}
	for _, lane := range l.lanes {
		l.drop(&lane.queue, lane.timer)
	}
}

// drop fails the waiters of one queue.
func (l *localLimiter) drop(queue *[]*waiter, t *time.Timer) {
	if t != nil {
		t.Stop()
	}
	for _, w := range *queue {
		w.settle(ErrClosed)
	}
	*queue = nil
}
