package rest

import (
	"math"
	"net/http"
	"slices"
	"time"
)

// refill counts a bucket whose slots come back one at a time, as in most of Discord's buckets. Each
// request delays the time at which the bucket is whole (fully replenished) by one slot's refill time, so
// that time is all the state needed.
//
// Invariant: the bucket is whole no later than wholeAt plus one refill time for each request in flight. wholeAt only
// rises, so answers may arrive out of order. A lost request advances wholeAt as if it had been counted. It is also
// added to what other answers report, until the answer to a later request includes it.
type refill struct {
	limit   int
	wholeAt time.Time
	// least and most bound the time until one slot is back.
	least, most time.Duration
	lost        []time.Time // for each lost request that no answer includes yet, when it was counted at the latest
}

// slots is how many requests Discord would accept; the caller subtracts those in flight.
func (r *refill) slots(now time.Time) int {
	left := r.wholeAt.Sub(now)
	switch {
	case left <= 0:
		return r.limit
	case r.least <= 0:
		return 0
	}
	return r.limit - int(min((left+r.least-1)/r.least, math.MaxInt32))
}

// wakeAt is when there are n slots.
func (r *refill) wakeAt(n int) time.Time {
	return r.wholeAt.Add(-time.Duration(r.limit-n) * r.least)
}

// countLost records a request that Discord may have counted, no later than by.
func (r *refill) countLost(by time.Time) {
	if by.After(r.wholeAt) {
		r.wholeAt = by
	}
	r.wholeAt = r.wholeAt.Add(r.most)
	r.lost = append(r.lost, by)
}

// count records an answer that has the bucket's headers. Its request was sent no earlier than sent.
func (r *refill) count(now, sent time.Time, a Answer) {
	least, most := a.each()
	r.bound(max(a.Limit, 1), least, most)
	r.lost = slices.DeleteFunc(r.lost, func(by time.Time) bool { return by.Before(sent) })
	r.whole(now.Add(a.ResetAfter + pad))
}

// bound narrows the time until one slot is back.
func (r *refill) bound(limit int, least, most time.Duration) {
	if limit != r.limit {
		r.limit = limit
		r.least = least
		r.most = most
	}
	r.least = max(r.least, least)
	r.most = min(r.most, most)
}

// whole records a reported time at which the bucket is whole, and adds the lost requests to it.
func (r *refill) whole(at time.Time) {
	at = at.Add(time.Duration(len(r.lost)) * r.most)
	if at.After(r.wholeAt) {
		r.wholeAt = at
	}
}

// each bounds the refill time of one slot, assuming that the bucket refills. The newest used slot hasn't
// begun to refill, and the oldest may be almost back.
func (a Answer) each() (least, most time.Duration) {
	const rounded = 2 * time.Millisecond // rounding by Discord and by us
	used := time.Duration(max(a.Limit-a.Remaining, 1))
	return max(a.ResetAfter-rounded, 0) / used, (a.ResetAfter + rounded) / max(used-1, 1)
}

// kind is how the slots of a bucket come back. All buckets of one name are of one kind.
type kind uint8

const (
	unsure    kind = iota // not known yet: the stricter count applies
	windowed              // all at once
	refilling             // one after the other
)

// infer infers a bucket's kind by comparing an answer with the newest earlier one. In a refilling bucket
// each request moves the reset; a window's reset moves only once the window is over.
func (k kind) infer(before window, a Answer) kind {
	each, _ := a.each()
	written := a.Reset - a.ResetAfter.Milliseconds()
	apart := max(a.Reset, before.reset) - min(a.Reset, before.reset)
	switch {
	case a.Status == http.StatusTooManyRequests: // it wasn't counted
	case a.Reset == 0: // without Discord's clock nothing can be told, and a window is the safe guess
		return windowed
	case before.reset == 0:
	case a.Reset > before.reset+sameWindow && written < before.reset-sameWindow:
		return refilling
	case apart <= sameWindow && a.Remaining != before.remaining && each > 2*sameWindow*time.Millisecond:
		return windowed
	}
	return k
}
