package rest

import (
	"maps"
	"net/http"
	"slices"
	"time"
)

// knowledge is what the limiter knows of a bucket's limit.
type knowledge uint8

const (
	learning knowledge = iota // nothing yet, so one request is sent at a time until an answer tells the limit
	free                      // an answer came without rate-limit headers, so no limit is enforced
	known                     // an answer has told the counts
)

// flightTime is how long a sent request may take until Discord counts it. The requests of a process that
// is gone may arrive for this long.
const flightTime = 500 * time.Millisecond

// bucket enforces one of Discord's rate limits, for one top-level resource such as a channel. Until Discord has named a
// route's bucket, that route has a provisional bucket of its own. A slot is room for one request, and a bucket is whole
// when it has all its slots. A bucket reads no clock.
//
// Discord gives the slots back either all at once (see window), or one by one (see refill). A bucket counts in both
// ways. Its field kind says which of the two ways Discord uses. While that is unknown, the count that leaves fewer
// slots applies.
type bucket struct {
	key      bucketKey
	state    knowledge
	kind     *kind // shared with the other buckets of this name
	window   window
	refill   refill
	inflight int             // requests that have a slot and no answer yet
	stops    map[string]stop // 429s in force, by Request.sublimitKey; "" for the whole bucket
	used     time.Time       // last use, for the sweep
	mode     *mode           // shared with the limiter
	// newestAnswered is the latest time at which a request got its slot, among the requests that have their answer.
	// That request wasn't sent before this time.
	newestAnswered time.Time
	// trustAfter is like mode.trustAfter, for this bucket alone. It is set when the lost requests that two nodes know
	// of are merged, since they may be different requests after all.
	trustAfter time.Time

	queue      []*waiter // the requests that wait for a slot
	overtakes  overtakes
	timer      *time.Timer // fires when the queue may move on
	absorbedBy *bucket     // the bucket that absorbed this one, or nil
}

// mode holds temporary restrictions on all buckets of a limiter.
type mode struct {
	held  bool // nothing is sent, because this node is a new leader and waits for the other nodes' reports
	alone bool // each node counts for itself, so a bucket sends one request at a time
	// trustAfter is set when a process is gone that may have used more slots than is known. A bucket then sends one
	// request at a time, until a request that was sent after trustAfter has its answer, which has the true counts.
	trustAfter time.Time
}

// stop is a wait imposed by a 429.
type stop struct {
	until time.Time
	scope Scope
}

// bucketKey identifies a bucket. name is Discord's name for it, or the route while that is unknown.
type bucketKey struct {
	name, major string
	identity    Identity
	provisional bool // name is the route
	exempt      bool // see Request.Exempt
}

// available is how many requests may be sent now.
func (b *bucket) available(now time.Time) int {
	switch {
	case b.mode.held, now.Before(b.stops[""].until):
		return 0
	case b.state == known && b.countsMayBeIncomplete(): // one request at a time
		return min(b.room(now), 1-b.inflight)
	case b.state == learning:
		return 1 - b.inflight
	case b.state == free:
		return 1
	}
	return b.room(now)
}

// countsMayBeIncomplete reports whether another process may be using slots that this bucket doesn't know of.
func (b *bucket) countsMayBeIncomplete() bool {
	return b.mode.alone || b.newestAnswered.Before(b.mode.trustAfter) || b.newestAnswered.Before(b.trustAfter)
}

// room is how many requests Discord would accept for certain.
func (b *bucket) room(now time.Time) int {
	switch *b.kind {
	case windowed:
		return b.window.slots(now) - b.inflight
	case refilling:
		return b.refill.slots(now) - b.inflight
	}
	return min(b.window.slots(now), b.refill.slots(now)) - b.inflight
}

// next returns the index in the queue of the first waiter that no sublimit stops, or -1.
func (b *bucket) next(now time.Time) int {
	return slices.IndexFunc(b.queue, func(w *waiter) bool { return !now.Before(b.sublimitOf(w.req).until) })
}

// wakeAt is when a waiting request may next be sent if no answer arrives. It is zero if only an answer can tell.
func (b *bucket) wakeAt(now time.Time) time.Time {
	var at time.Time
	later := func(t time.Time) {
		if t.After(at) {
			at = t
		}
	}
	switch {
	case now.Before(b.stops[""].until):
		return b.stops[""].until
	case b.next(now) < 0: // every waiter is stopped by a sublimit, so wake when the first stop ends
		for _, w := range b.queue {
			if until := b.sublimitOf(w.req).until; at.IsZero() || until.Before(at) {
				at = until
			}
		}
		return at
	case b.state != known:
		return at
	}
	// While the bucket's kind is unknown, both ways of counting have to leave a slot. So wake at the later of their
	// times.
	if *b.kind != refilling && b.window.slots(now) <= b.inflight {
		at = b.window.wakeAt()
		if at.IsZero() {
			return at
		}
	}
	if *b.kind != windowed && b.refill.slots(now) <= b.inflight {
		if b.inflight >= b.refill.limit {
			return time.Time{}
		}
		later(b.refill.wakeAt(b.inflight + 1))
	}
	return at
}

// earliest is a lower bound of when the waiter w may be sent, if n others are before it in the queue.
func (b *bucket) earliest(now time.Time, n int, w *waiter) time.Time {
	maps.DeleteFunc(b.stops, func(_ string, s stop) bool { return !now.Before(s.until) })
	at := now
	if s := b.stopOf(w.req); s.until.After(at) {
		at = s.until
	}
	if b.state != known {
		return at
	}
	if len(b.stops) > 0 {
		n = 0 // the waiters ahead may be stopped while this one isn't
	}
	var next time.Time
	mayTurnOutToRefill := *b.kind == unsure && b.inflight > 0 // the answer to a request in flight may show that
	if *b.kind == refilling || mayTurnOutToRefill {
		next = b.refill.wakeAt(n + 1)
	} else {
		next = b.window.earliest(now, n-max(b.window.slots(now)-b.inflight, 0))
	}
	if next.After(at) {
		return next
	}
	return at
}

// why names the limit that a waiter of the bucket waits for.
func (b *bucket) why(now time.Time, w *waiter) Scope {
	if s := b.stopOf(w.req); now.Before(s.until) {
		return s.scope
	}
	return ScopeUser
}

// stopOf returns the stop that applies to a request for longest: that of its sublimit, or that of the whole bucket.
func (b *bucket) stopOf(r Request) stop {
	all := b.stops[""]
	own := b.sublimitOf(r)
	if own.until.After(all.until) {
		return own
	}
	return all
}

// sublimitOf returns the stop that applies to a request, and not to the whole bucket.
func (b *bucket) sublimitOf(r Request) stop {
	if r.IgnoresSublimits {
		return stop{}
	}
	return b.stops[r.sublimitKey()]
}

// observe records the end of a request of this bucket. The caller has lowered inflight.
func (b *bucket) observe(now time.Time, w *waiter, a Answer) {
	b.used = now
	switch {
	case a.Fate == Unsent:
		return
	case a.Fate == Lost || a.Bucket == "":
		b.uncounted(now, a)
	case a.hasBucketCounts():
		b.state = known
		*b.kind = b.kind.infer(b.window, a)
		b.window.count(now, a)
		b.refill.count(now, w.slotAt, a)
		if w.slotAt.After(b.newestAnswered) {
			b.newestAnswered = w.slotAt
		}
	}
	isAboutBucket := a.Scope == ScopeUser || a.Scope == ScopeShared
	if a.Status == http.StatusTooManyRequests && isAboutBucket {
		b.block(now, w.req, a)
	}
}

// uncounted records a request that ended without the bucket's headers.
func (b *bucket) uncounted(now time.Time, a Answer) {
	switch b.state {
	case learning:
		if a.Fate == Answered && a.Status < 500 && a.Status != http.StatusTooManyRequests {
			b.state = free
		}
	case known:
		if a.orphan {
			now = now.Add(flightTime)
		}
		b.countLost(now)
	}
}

// countLost records a request that Discord may have counted, no later than by.
func (b *bucket) countLost(by time.Time) {
	b.window.countLost(by)
	b.refill.countLost(by)
}

// block obeys a 429: it stops the bucket, or only the requests of a sublimit, for the time that the answer names.
func (b *bucket) block(now time.Time, r Request, a Answer) {
	key := ""
	if a.isSublimit() {
		key = r.sublimitKey()
	}
	b.stop(key, stop{now.Add(a.RetryAfter + resetMargin), a.Scope})
}

// stop makes the requests of a sublimit wait, or the whole bucket if key is "".
func (b *bucket) stop(key string, s stop) {
	if b.stops == nil {
		b.stops = map[string]stop{}
	}
	if s.until.After(b.stops[key].until) {
		b.stops[key] = s
	}
}

// idle is true if nothing of the bucket is worth keeping.
func (b *bucket) idle(now time.Time) bool {
	const keep = time.Minute
	return len(b.queue) == 0 && b.inflight == 0 && now.Sub(b.used) > keep && b.whole(now)
}

// whole is true if the bucket is fully replenished and not stopped.
func (b *bucket) whole(now time.Time) bool {
	for _, s := range b.stops {
		if now.Before(s.until) {
			return false
		}
	}
	return now.After(b.window.resetAt) && now.After(b.refill.wholeAt) && b.window.slots(now) == b.window.limit
}

// push inserts a waiter into the queue, and returns its index.
func (b *bucket) push(w *waiter) int {
	i := w.position(b.queue)
	b.queue = slices.Insert(b.queue, i, w)
	w.bucket = b
	return i
}

// remove takes a waiter out of the queue.
func (b *bucket) remove(w *waiter) {
	b.queue = slices.DeleteFunc(b.queue, func(o *waiter) bool { return o == w })
}

// absorb takes over the requests and stops of another bucket, which has turned out to be the same at Discord.
func (b *bucket) absorb(o *bucket) {
	o.absorbedBy = b
	b.inflight += o.inflight
	for key, s := range o.stops {
		b.stop(key, s)
	}
	for _, w := range o.queue {
		b.push(w)
	}
	o.queue = nil
	o.inflight = 0
	if o.timer != nil {
		o.timer.Stop()
	}
}

// current returns the bucket that has absorbed b, or else b.
func (b *bucket) current() *bucket {
	for b.absorbedBy != nil {
		b = b.absorbedBy
	}
	return b
}
