package clients

import (
	"context"
	"errors"
	"sync"
	"time"
)

const (
	// askTimeout bounds how long a refusal waits for the cluster's confirmation. It is longer than most
	// elections by Raft's timers.
	askTimeout = 2 * time.Second
	// AskEvery is the least time between two questions of a node to the cluster.
	AskEvery = 50 * time.Millisecond
)

// errAskStops is returned to waiting callers when the server ends.
var errAskStops = errors.New("the proxy stops")

// asker catches this node up with the cluster before a client is refused: its key may have been created at
// another node a moment ago, and libraries treat a refusal as final.
//
// Anyone can send unknown keys. So all waiting callers share one question, only one is in flight at a time, and
// questions are at least AskEvery apart. A flood of wrong keys costs the leader no more than a few do.
type asker struct {
	ctx  context.Context // waiting callers fail when it ends
	wake chan struct{}   // holds a token if there is a next question

	mu   sync.Mutex // guards next
	next *question  // the question that new callers join; nil if none is pending
}

// question is one call of Sync, shared by all callers that wait for it.
type question struct {
	done chan struct{} // closed when err is final
	err  error
}

func newAsker(ctx context.Context) *asker {
	return &asker{ctx: ctx, wake: make(chan struct{}, 1)}
}

// join returns the next question. The one in flight won't do: it misses what was committed after it was sent.
func (a *asker) join() *question {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.next == nil {
		a.next = &question{done: make(chan struct{})}
		a.wake <- struct{}{} // never blocks: run takes the token before it clears next
	}
	return a.next
}

func (a *asker) take() *question {
	a.mu.Lock()
	defer a.mu.Unlock()
	q := a.next
	a.next = nil
	return q
}

// Run asks the cluster on behalf of waiting callers, until the context given to New ends.
func (k *Keys) Run() { k.asker.run(k.replica.Sync) }

func (a *asker) run(sync func(context.Context) error) {
	pause := time.NewTimer(0)
	defer pause.Stop()
	for {
		select {
		case <-pause.C:
		case <-a.ctx.Done():
			return
		}
		select {
		case <-a.wake:
		case <-a.ctx.Done():
			return
		}
		pause.Reset(AskEvery)
		q := a.take()
		asking, cancel := context.WithTimeout(a.ctx, askTimeout)
		q.err = sync(asking)
		cancel()
		close(q.done)
	}
}

// ask waits until the state has everything committed before the call. It retries after a failure, as
// during an election, for up to askTimeout.
func (a *asker) ask(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	for {
		q := a.join()
		select {
		case <-q.done:
			if q.err == nil || ctx.Err() != nil {
				return q.err
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-a.ctx.Done():
			return errAskStops
		}
	}
}

// Surely reports whether look finds what a client needs in the state. If look fails, Surely catches up
// with the cluster and calls it again. An error means that catching up failed, so the answer is unknown.
func (k *Keys) Surely(ctx context.Context, look func() bool) (found bool, err error) {
	if look() {
		return true, nil
	}
	if err := k.asker.ask(ctx); err != nil {
		return false, err
	}
	return look(), nil
}
