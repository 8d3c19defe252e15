package rest

import (
	"slices"
	"time"
)

// This file puts the requests that people wait for before those of background work.

const (
	// maxOvertakes is how many requests may overtake background requests before one of those goes.
	maxOvertakes = 9
	// paceSlack is how much of a late wake-up background requests may make up for.
	paceSlack = 50 * time.Millisecond
)

// compare orders a queue: background requests last, and otherwise the oldest first.
func (w *waiter) compare(o *waiter) int {
	switch {
	case w.req.Background == o.req.Background:
		return w.req.Since.Compare(o.req.Since)
	case w.req.Background:
		return 1
	}
	return -1
}

// position returns how many waiters of a queue go before w.
func (w *waiter) position(queue []*waiter) int {
	i, _ := slices.BinarySearchFunc(queue, w, (*waiter).compare)
	return i
}

// overtakes counts the requests that have left a queue before its background requests.
type overtakes int

// count records that w has left the queue. After maxOvertakes the oldest background request becomes an ordinary
// one, so that none waits forever.
func (n *overtakes) count(w *waiter, queue []*waiter) {
	if w.req.Background || len(queue) == 0 || !queue[len(queue)-1].req.Background {
		return
	}
	*n++
	if *n < maxOvertakes {
		return
	}
	*n = -1 // the promoted request will be counted, too
	from := slices.IndexFunc(queue, func(o *waiter) bool { return o.req.Background })
	oldest := queue[from]
	oldest.req.Background = false
	to := oldest.position(queue[:from])
	copy(queue[to+1:], queue[to:from])
	queue[to] = oldest
}

// paced reports whether the first waiter is a background request that must wait for its time. Once half of the
// slots are taken, such requests are spread over the second. Then the slots also become free one by one, and
// another request waits for the next of them, not for up to a second.
func (l *lane) paced(now time.Time) bool {
	return !l.none && len(l.queue) > 0 && l.queue[0].req.Background && now.Before(l.pace) && 2*l.used(now) >= l.limit
}

// grant takes the first waiter out of the queue, and gives it a slot.
func (l *lane) grant(now time.Time) *waiter {
	w := l.queue[0]
	l.queue = l.queue[1:]
	l.inflight++
	l.overtakes.count(w, l.queue)
	if w.req.Background && !l.none {
		if earliest := now.Add(-paceSlack); l.pace.Before(earliest) {
			l.pace = earliest
		}
		l.pace = l.pace.Add(laneWindow / time.Duration(l.limit))
	}
	return w
}

// takeBack frees a slot of the bucket that a background request holds while it waits in the lane, which may be for
// minutes. The request waits in the bucket again. takeBack reports whether there was one.
func (b *bucket) takeBack(l *lane) bool {
	for i, w := range slices.Backward(l.queue) {
		if b.inflight == 0 || !w.req.Background {
			break
		}
		if w.bucket.self() == b {
			l.queue = slices.Delete(l.queue, i, i+1)
			b.inflight--
			w.stage = inBucket
			b.push(w)
			return true
		}
	}
	return false
}
