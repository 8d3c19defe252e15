package shard

import "sync"

// mailbox is an unbounded queue to a loop, for senders that must not block. Don't use it for input that can grow
// without bound.
type mailbox[T any] struct {
	mu    sync.Mutex // guards items
	items []T
	wake  chan struct{} // holds a token while items may be waiting
}

func newMailbox[T any]() *mailbox[T] { return &mailbox[T]{wake: make(chan struct{}, 1)} }

func (m *mailbox[T]) push(v T) {
	m.put(v)
	m.notify()
}

// put is push for a sender that wakes the loop later.
func (m *mailbox[T]) put(v T) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.items = append(m.items, v)
}

// notify wakes the loop even if there is no item.
func (m *mailbox[T]) notify() { signal(m.wake) }

func (m *mailbox[T]) take() []T {
	m.mu.Lock()
	defer m.mu.Unlock()
	items := m.items
	m.items = nil
	return items
}

// signal puts a token into a channel of capacity 1, unless one is there already.
func signal(ch chan<- struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}
