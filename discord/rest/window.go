package rest

import (
	"slices"
	"time"
)

const (
	// sameWindow is how far two reset times from Discord may differ and still belong to the same window.
	sameWindow = 50 // milliseconds
	// resetMargin is added to each time until a reset, since Discord tells that time only to the millisecond.
	resetMargin = 10 * time.Millisecond
)

// window counts the slots of a rate-limit bucket that gets all of them back at once, when its window ends. A slot is
// room for one request. A lost request is one that was sent but never answered.
//
// Invariant: in its current window Discord would still accept at least remaining - len(lost) requests, less those in
// flight. A request in flight takes a slot in whichever window is current, until its answer comes. A lost request takes
// a slot in every window that it may have reached Discord in. So the exact time of a reset doesn't matter. This node's
// estimate of that time is late by the answer's travel time, and never early.
type window struct {
	limit int
	// remaining is the lowest count that Discord has reported in this window. Once the window is over, it is limit.
	remaining int
	// lost has, for each lost request, the time by which its window is certainly over; ascending.
	lost []time.Time
	// reset is the window's end in Discord's own milliseconds; it only rises.
	reset        int64
	byLocalClock bool          // reset is by the local clock, since the answers lack Discord's
	resetAt      time.Time     // when the window is over for certain
	length       time.Duration // the longest time until a reset that an answer has named
	rolled       bool          // the window is over, and no answer from the next has arrived
}

// roll starts the next window if the current one is over, and forgets expired lost requests.
func (w *window) roll(now time.Time) {
	if !w.rolled && !now.Before(w.resetAt) {
		w.rolled = true
		w.remaining = w.limit
	}
	for len(w.lost) > 0 && !w.lost[0].After(now) {
		w.lost = w.lost[1:]
	}
}

// slots is how many requests Discord would accept; the caller subtracts those in flight.
func (w *window) slots(now time.Time) int {
	w.roll(now)
	return w.remaining - len(w.lost)
}

// wakeAt is when there will be more slots if no answer arrives. It is zero if only an answer can tell.
func (w *window) wakeAt() time.Time {
	var at time.Time
	if !w.rolled {
		at = w.resetAt
	}
	if len(w.lost) == 0 {
		return at
	}
	if at.IsZero() || w.lost[0].Before(at) {
		return w.lost[0]
	}
	return at
}

// earliest is a lower bound of when a request with n others before it may be sent.
func (w *window) earliest(now time.Time, n int) time.Time {
	if n < 0 || w.rolled {
		return now
	}
	return w.resetAt.Add(time.Duration(n/max(w.limit, 1)) * w.length)
}

// countLost records a request that Discord may have counted, no later than by.
func (w *window) countLost(by time.Time) {
	until := by.Add(w.length + resetMargin)
	i, _ := slices.BinarySearchFunc(w.lost, until, time.Time.Compare)
	w.lost = slices.Insert(w.lost, i, until)
}

// count records an answer that has the bucket's headers.
func (w *window) count(now time.Time, a Answer) {
	resetAt := now.Add(a.ResetAfter + resetMargin)
	reset := a.Reset
	w.byLocalClock = reset == 0
	if w.byLocalClock { // without Discord's clock, the local one stands in, and sameWindow hides the jitter
		reset = resetAt.UnixMilli()
	}
	w.length = max(w.length, a.ResetAfter)
	w.limit = max(a.Limit, 1)
	isOfPastWindow := w.rolled || reset < w.reset-sameWindow // such an answer says nothing of the current window
	switch {
	case reset > w.reset+sameWindow: // a new window
		w.remaining = a.Remaining
		w.reset = reset
		w.resetAt = resetAt
		w.rolled = false
	case !isOfPastWindow:
		w.remaining = min(w.remaining, a.Remaining)
		if resetAt.Before(w.resetAt) {
			w.resetAt = resetAt
		}
	}
}
