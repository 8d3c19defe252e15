package shard

import "sync"

// maxIdle bounds the workers that wait for work.
const maxIdle = 256

// execute hands x to an idle worker, or starts a new one. With nil the worker takes turns from the run queue. Workers
// are reused because a new goroutine's stack is too small for most handlers and would be copied as it grows. A worker
// whose handler never returns is lost.
func (d *dispatcher) execute(x *execution) {
	if work := d.idle.pop(); work != nil {
		work <- x
		return
	}
	d.workers.Go(func() { d.worker(x) })
}

func (d *dispatcher) worker(x *execution) {
	work := make(chan *execution, 1)
	for {
		if x != nil {
			x.run()
		} else {
			d.queue.drain()
		}
		if !d.idle.push(work) {
			return
		}
		select {
		case x = <-work:
		case <-d.m.ctx.Done():
			return
		}
	}
}

// idleWorkers has the channels of the workers that wait for work. The last to come is the first to get some: the
// collector has shrunk the stacks of the others.
type idleWorkers struct {
	mu    sync.Mutex // guards stack
	stack []chan<- *execution
}

// push adds a worker, unless there are enough.
func (w *idleWorkers) push(work chan<- *execution) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.stack) == maxIdle {
		return false
	}
	w.stack = append(w.stack, work)
	return true
}

// pop takes a worker out. It returns nil if there is none.
func (w *idleWorkers) pop() (work chan<- *execution) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if n := len(w.stack); n > 0 {
		work, w.stack = w.stack[n-1], w.stack[:n-1]
	}
	return work
}

// runQueue holds turns that have begun and have no worker yet. Most handlers return within microseconds, which is
// less than it costs to wake a goroutine, so one worker runs many turns in a row.
//
// While a turn is in the queue, one more worker is on its way to it. So no turn waits for a handler that blocks.
type runQueue struct {
	callWorker func() // makes a worker call drain
	wakeLoop   func() // proposes acknowledgements, and makes the dispatcher's loop read its mail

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
