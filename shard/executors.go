package shard

import "sync"

// An executor is a goroutine that executes runs of handlers, one after the other.

// maxIdle bounds the executors that wait for work.
const maxIdle = 256

// execute hands x to an idle executor, or starts a new one. With nil the executor takes runs from the run queue.
// Executors are reused because a new goroutine's stack is too small for most handlers and would be copied as it grows.
// An executor whose handler never returns is lost.
func (d *dispatcher) execute(x *execution) {
	if work := d.idle.pop(); work != nil {
		work <- x
		return
	}
	d.wg.Go(func() { d.executor(x) })
}

// executor is the loop of an executor, whose first work is x.
func (d *dispatcher) executor(x *execution) {
	work := make(chan *execution, 1)
	for {
		if x != nil {
			x.execute()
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

// idleExecutors has the channels of the executors that wait for work. The executor that became idle last gets work
// first, because the garbage collector has shrunk the stacks of those that have waited longer.
type idleExecutors struct {
	mu    sync.Mutex // guards stack
	stack []chan<- *execution
}

// push adds an idle executor, and reports false if there are maxIdle already.
func (w *idleExecutors) push(work chan<- *execution) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.stack) == maxIdle {
		return false
	}
	w.stack = append(w.stack, work)
	return true
}

// pop takes an executor out. It returns nil if there is none.
func (w *idleExecutors) pop() (work chan<- *execution) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if n := len(w.stack); n > 0 {
		work = w.stack[n-1]
		w.stack = w.stack[:n-1]
	}
	return work
}

// runQueue holds runs that have begun and have no executor yet. Most handlers return within microseconds, which is
// less than it costs to wake a goroutine, so one executor executes many runs in a row.
//
// While a run is in the queue, one more executor is on its way to it. So no run waits for a handler that blocks.
type runQueue struct {
	wakeExecutor func() // makes an executor call drain
	wakeLoop     func() // proposes acknowledgements, and makes the dispatcher's loop read its mail

	mu             sync.Mutex   // guards what follows, and execution.taken
	runs           []*execution // may include runs that are taken
	waiting        int          // how many of runs aren't taken
	executorCalled bool         // an executor is on its way
	unread         bool         // the loop has reports in its mail, and wasn't woken
}

// add queues runs. The first run of each entry is queued before all others. So an executor goes on to the other runs of
// its entry, which find the event decoded, while a second executor takes the next entry.
func (q *runQueue) add(runs []*execution) {
	q.mu.Lock()
	for i, x := range runs {
		if i == 0 || runs[i-1].sibling != x {
			q.runs = append(q.runs, x)
		}
	}
	for _, x := range runs {
		if x.sibling != nil {
			q.runs = append(q.runs, x.sibling)
		}
	}
	q.waiting += len(runs)
	q.unlock()
}

// drain executes runs until the queue is empty.
func (q *runQueue) drain() {
	for x := q.take(nil); x != nil; x = q.take(x) {
		x.execute()
	}
}

// take returns an executor's next run, or nil if the queue is empty. last is the executor's previous run, or nil if the
// executor has just been called.
func (q *runQueue) take(last *execution) (x *execution) {
	q.mu.Lock()
	defer q.unlock()
	if last == nil {
		q.executorCalled = false
	} else {
		x = last.sibling
	}
	if q.waiting == 0 {
		return nil
	}
	for x == nil || x.taken {
		x = q.runs[0]
		q.runs[0] = nil
		q.runs = q.runs[1:]
	}
	x.taken = true
	q.waiting--
	if q.waiting == 0 {
		q.runs = nil
	}
	return x
}

// reported notes that the dispatcher's loop has a run's report in its mail. The loop is woken for it as soon as no run
// waits in the queue.
func (q *runQueue) reported() {
	q.mu.Lock()
	q.unread = true
	q.unlock()
}

// unlock releases mu. It then calls an executor if runs are waiting and none is on its way, or wakes the dispatcher's
// loop if the queue is empty and the loop has unread reports.
func (q *runQueue) unlock() {
	call := q.waiting > 0 && !q.executorCalled
	wake := q.waiting == 0 && q.unread
	q.executorCalled = q.executorCalled || call
	q.unread = q.unread && !wake
	q.mu.Unlock()
	if call {
		q.wakeExecutor()
	}
	if wake {
		q.wakeLoop()
	}
}
