package rest

import (
	"math"
	"net/http"
	"slices"
	"time"
)

// refill counts the slots of a rate-limit bucket that gets them back one at a time, as most of Discord's buckets do. A
// slot is room for one request, and the bucket is whole when it has all its slots. The refill time is how long one slot
// takes to come back. Each request makes the bucket whole one refill time later, so the time at which it is whole,
// wholeAt, tells how many slots are left.
//
// Invariant: the bucket is whole no later than wholeAt plus one refill time for each request in flight. wholeAt only
// rises, so answers may arrive out of order. A lost request, which was sent but never answered, advances wholeAt as if
// Discord had counted it. Its refill time is also added to the time that each answer names, until an answer comes to a
// request that was sent after the loss: that answer's time includes the lost request.
type refill struct {
	limit   int
	wholeAt time.Time
	// minPerSlot and maxPerSlot bound the time that one slot takes to come back.
	minPerSlot, maxPerSlot time.Duration
	// fewestLeft is the lowest number of slots that an answer has reported since the bucket was last whole. It is 0 if
	// other requests may have taken slots too, such as a lost one.
	fewestLeft int
	// lost has a time for each lost request that no answer includes yet: when Discord has counted it at the latest.
	lost []time.Time
}

// slots is how many requests Discord would accept; the caller subtracts those in flight.
func (r *refill) slots(now time.Time) int {
	left := r.wholeAt.Sub(now)
	switch {
	case left <= 0:
		return r.limit
	case r.minPerSlot <= 0: // the slots come back faster than Discord's headers can tell
		return r.fewestLeft
	}
	return r.limit - int(min((left+r.minPerSlot-1)/r.minPerSlot, math.MaxInt32))
}

// wakeAt is when the bucket has n slots.
func (r *refill) wakeAt(n int) time.Time {
	return r.wholeAt.Add(-time.Duration(r.limit-n) * r.minPerSlot)
}

// countLost records a request that Discord may have counted, no later than by.
func (r *refill) countLost(by time.Time) {
	r.notWholeBefore(by)
	r.wholeAt = r.wholeAt.Add(r.maxPerSlot)
	r.lost = append(r.lost, by)
	r.fewestLeft = 0
}

// count records an answer that has the bucket's headers. Its request was sent no earlier than sent.
func (r *refill) count(now, sent time.Time, a Answer) {
	if wasWhole := !now.Before(r.wholeAt); wasWhole || a.Remaining < r.fewestLeft {
		r.fewestLeft = a.Remaining
	}
	least, most := a.refillTimeBounds()
	r.bound(max(a.Limit, 1), least, most)
	r.forgetLostBefore(sent)
	r.noteWholeAt(now.Add(a.ResetAfter + resetMargin))
}

// forgetLostBefore forgets the lost requests that an answer includes. Its request was sent no earlier than sent.
func (r *refill) forgetLostBefore(sent time.Time) {
	r.lost = slices.DeleteFunc(r.lost, func(by time.Time) bool { return by.Before(sent) })
}

// bound narrows the bounds of the time that one slot takes to come back. If the limit has changed, it replaces them.
func (r *refill) bound(limit int, least, most time.Duration) {
	if limit != r.limit {
		r.limit = limit
		r.minPerSlot = least
		r.maxPerSlot = most
	}
	r.minPerSlot = max(r.minPerSlot, least)
	r.maxPerSlot = min(r.maxPerSlot, most)
}

// noteWholeAt records a time at which Discord has said that the bucket is whole. The lost requests are added to that
// time, as far as the bucket has slots for them.
func (r *refill) noteWholeAt(at time.Time) {
	r.notWholeBefore(at.Add(time.Duration(min(len(r.lost), r.limit)) * r.maxPerSlot))
}

// notWholeBefore postpones the time at which the bucket is whole, if that is before at.
func (r *refill) notWholeBefore(at time.Time) {
	if at.After(r.wholeAt) {
		r.wholeAt = at
	}
}

// refillTimeBounds returns bounds of the time that one slot takes to come back, assuming that the bucket refills. They
// follow from two extremes: no used slot has begun to come back, or the oldest one is almost back.
func (a Answer) refillTimeBounds() (least, most time.Duration) {
	const rounded = 2 * time.Millisecond // rounding by Discord and by ParseAnswer
	used := time.Duration(max(a.Limit-a.Remaining, 1))
	return max(a.ResetAfter-rounded, 0) / used, (a.ResetAfter + rounded) / max(used-1, 1)
}

// kind is how the slots of a bucket come back. All buckets of one name are of one kind.
type kind uint8

const (
	unsure    kind = iota // not known yet: the stricter count applies
	windowed              // all slots come back at once
	refilling             // the slots come back one after the other
)

// infer returns a bucket's kind after an answer, or k if the answer shows nothing new. It compares the answer with
// before, which has the newest earlier answer. In a refilling bucket each request moves the reset, whereas a window's
// reset moves only once the window is over.
func (k kind) infer(before window, a Answer) kind {
	if a.Status == http.StatusTooManyRequests { // Discord hasn't counted the request
		return k
	}
	if a.Reset == 0 { // without Discord's clock nothing can be told, and a window is the safe guess
		return windowed
	}
	if before.reset == 0 { // there is no earlier answer
		return k
	}

	answeredAt := a.Reset - a.ResetAfter.Milliseconds() // by Discord's clock
	resetHasMoved := a.Reset > before.reset+sameWindow
	earlierResetWasAhead := answeredAt < before.reset-sameWindow
	if resetHasMoved && earlierResetWasAhead {
		return refilling
	}

	minPerSlot, _ := a.refillTimeBounds()
	resetIsSame := max(a.Reset, before.reset)-min(a.Reset, before.reset) <= sameWindow
	refillWouldHaveMovedIt := a.Remaining != before.remaining && minPerSlot > 2*sameWindow*time.Millisecond
	if resetIsSame && refillWouldHaveMovedIt {
		return windowed
	}
	return k
}
