package rest

import (
	"slices"
	"time"
)

// This file lets the requests that people wait for go before background requests, for which nobody waits.

const (
	// maxOvertakes is how many requests may overtake the background requests of a queue before one of those gets its
	// turn.
	maxOvertakes = 9
	// paceSlack is how far background requests may fall behind their even pace, after a timer has fired late, and still
	// make up for it.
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

// overtakes counts the ordinary requests that have left a queue while background requests were waiting in it.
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
	*n = -1 // the promoted request raises the count to 0 when it leaves the queue
	from := slices.IndexFunc(queue, func(o *waiter) bool { return o.req.Background })
	oldest := queue[from]
	oldest.req.Background = false
	to := oldest.position(queue[:from])
	copy(queue[to+1:], queue[to:from])
	queue[to] = oldest
}

// paced reports whether the first waiter is a background request that isn't due yet. Once half of the slots are taken,
// background requests are spread evenly over the second. The slots then also become free one by one, so that an
// ordinary request waits only for the next of them, and not for up to a second.
func (l *lane) paced(now time.Time) bool {
	if l.unlimited || len(l.queue) == 0 || !l.queue[0].req.Background {
		return false
	}
	return now.Before(l.nextBackgroundAt) && 2*l.used(now) >= l.limit
}

// grant takes the first waiter out of the queue, and gives it a slot.
func (l *lane) grant(now time.Time) *waiter {
	w := l.queue[0]
	l.queue = l.queue[1:]
	l.inflight++
	l.overtakes.count(w, l.queue)
	if w.req.Background && !l.unlimited {
		if earliest := now.Add(-paceSlack); l.nextBackgroundAt.Before(earliest) {
			l.nextBackgroundAt = earliest
		}
		l.nextBackgroundAt = l.nextBackgroundAt.Add(laneWindow / time.Duration(l.limit))
	}
	return w
}

// takeBack frees a slot of the bucket for an ordinary request. It takes the slot from a background request that holds
// it while waiting in the lane for the global limit, which may last minutes. That request then waits in the bucket
// again. takeBack reports whether it has found such a request.
func (b *bucket) takeBack(l *lane) bool {
	for i, w := range slices.Backward(l.queue) {
		if b.inflight == 0 || !w.req.Background {
			break
		}
		if w.bucket.current() == b {
			l.queue = slices.Delete(l.queue, i, i+1)
			b.inflight--
			w.stage = inBucket
			b.push(w)
			return true
		}
	}
	return false
}
