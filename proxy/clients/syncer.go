package clients

import (
	"context"
	"errors"
	"sync"
	"time"
)

const (
	// syncTimeout bounds how long a refusal waits for the cluster's confirmation. It is longer than most
	// elections by Raft's timers.
	syncTimeout = 2 * time.Second
	// SyncEvery is the least time between two calls of Sync.
	SyncEvery = 50 * time.Millisecond
)

// errStopping is returned to waiting callers when the server ends.
var errStopping = errors.New("the proxy is shutting down")

// syncer catches this node up with the cluster before a client is refused: its key may have been created at
// another node a moment ago, and libraries treat a refusal as final.
//
// Anyone can send unknown keys. So all waiting callers share one call of Replica.Sync, only one call is in flight at a
// time, and calls are at least SyncEvery apart. A flood of wrong keys costs the leader no more than a few do.
type syncer struct {
	ctx  context.Context // waiting callers fail when it ends
	wake chan struct{}   // holds a token if there is a next call

	mu   sync.Mutex // guards next
	next *syncCall  // the call that new callers join; nil if none is pending
}

// syncCall is one call of Sync, shared by all callers that wait for it.
type syncCall struct {
	done chan struct{} // closed when err is final
	err  error
}

func newSyncer(ctx context.Context) *syncer {
	return &syncer{ctx: ctx, wake: make(chan struct{}, 1)}
}

// join returns the next call of Sync, and asks for one if none is pending. A call that is already in flight won't do,
// because it misses what was committed after it was sent.
func (s *syncer) join() *syncCall {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next == nil {
		s.next = &syncCall{done: make(chan struct{})}
		s.wake <- struct{}{} // never blocks: run takes the token before it clears next
	}
	return s.next
}

// take returns the pending call. Later callers of join get a new one.
func (s *syncer) take() *syncCall {
	s.mu.Lock()
	defer s.mu.Unlock()
	call := s.next
	s.next = nil
	return call
}

// Run asks the cluster on behalf of waiting callers, until the context given to New ends.
func (k *Keys) Run() { k.syncer.run(k.replica.Sync) }

func (s *syncer) run(sync func(context.Context) error) {
	pause := time.NewTimer(0)
	defer pause.Stop()
	for {
		select {
		case <-pause.C:
		case <-s.ctx.Done():
			return
		}
		select {
		case <-s.wake:
		case <-s.ctx.Done():
			return
		}
		pause.Reset(SyncEvery)
		call := s.take()
		ctx, cancel := context.WithTimeout(s.ctx, syncTimeout)
		call.err = sync(ctx)
		cancel()
		close(call.done)
	}
}

// await waits until the state has everything committed before the call. It retries after a failure, as
// during an election, for up to syncTimeout.
func (s *syncer) await(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	for {
		call := s.join()
		select {
		case <-call.done:
			if call.err == nil || ctx.Err() != nil {
				return call.err
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-s.ctx.Done():
			return errStopping
		}
	}
}

// CheckSynced reports whether look finds what a client needs in the state. If look fails, it catches up
// with the cluster and calls it again. An error means that catching up failed, so the answer is unknown.
func (k *Keys) CheckSynced(ctx context.Context, look func() bool) (found bool, err error) {
	if look() {
		return true, nil
	}
	if err := k.syncer.await(ctx); err != nil {
		return false, err
	}
	return look(), nil
}
