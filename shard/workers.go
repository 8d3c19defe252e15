package shard

import "sync"

// maxIdle bounds the workers that wait for work.
const maxIdle = 256

// execute hands x to an idle worker, or starts a new one. With nil the worker takes turns from the run queue. Workers
// are reused because a new goroutine's stack is too small for most handlers and would be copied as it grows. A worker
// whose handler never returns is lost.
func (d *dispatcher) execute(x *execution) {
	select {
	case d.work <- x:
	default:
		d.workers.Go(func() { d.worker(x) })
	}
}

func (d *dispatcher) worker(x *execution) {
	for {
		if x != nil {
			x.run()
		} else {
			d.queue.drain()
		}
		if d.idle.Add(1) > maxIdle {
			d.idle.Add(-1)
			return
		}
		select {
		case x = <-d.work:
			d.idle.Add(-1)
		case <-d.m.ctx.Done():
			return
		}
	}
}

// runQueue holds turns that have begun and have no worker yet. Most handlers return within microseconds, which is
// less than it costs to wake a goroutine, so one worker runs many turns in a row.
//
// While a turn is in the queue, one more worker is on its way to it. So no turn waits for a handler that blocks.
type runQueue struct {
	callWorker func() // makes a worker call drain
	wakeLoop   func() // makes the dispatcher's loop read its mail

	mu      sync.Mutex   // guards what follows, and execution.taken
	turns   []*execution // may include turns that are taken
	waiting int          // those that aren't
	called  bool         // a worker is on its way
	unread  bool         // the loop has verdicts in its mail, and wasn't woken
}

// add queues turns. The first of each entry come first: a worker goes on to the entry's other turns, which find the
// event decoded, while a second worker takes the next entry.
func (q *runQueue) add(turns []*execution) {
	q.mu.Lock()
	for i, x := range turns {
		if i == 0 || turns[i-1].sibling != x {
			q.turns = append(q.turns, x)
		}
	}
	for _, x := range turns {
		if x.sibling != nil {
			q.turns = append(q.turns, x.sibling)
		}
	}
	q.waiting += len(turns)
	q.unlock()
}

// drain runs turns until the queue is empty.
func (q *runQueue) drain() {
	for x := q.take(nil); x != nil; x = q.take(x) {
		x.run()
	}
}

// take returns a worker's next turn, or nil. last is its previous one; nil if the worker has just been called.
func (q *runQueue) take(last *execution) (x *execution) {
	q.mu.Lock()
	defer q.unlock()
	if last == nil {
		q.called = false
	} else {
		x = last.sibling
	}
	if q.waiting == 0 {
		return nil
	}
	for x == nil || x.taken {
		x, q.turns[0] = q.turns[0], nil
		q.turns = q.turns[1:]
	}
	x.taken = true
	if q.waiting--; q.waiting == 0 {
		q.turns = nil
	}
	return x
}

// reported wakes the loop for a verdict in its mail, at the latest when the last queued turn is taken.
func (q *runQueue) reported() {
	q.mu.Lock()
	q.unread = true
	q.unlock()
}

// unlock releases mu, and wakes whom the queue's state needs.
func (q *runQueue) unlock() {
	call, wake := q.waiting > 0 && !q.called, q.waiting == 0 && q.unread
	q.called = q.called || call
	q.unread = q.unread && !wake
	q.mu.Unlock()
	if call {
		q.callWorker()
	}
	if wake {
		q.wakeLoop()
	}
}
