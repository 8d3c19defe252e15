package pause

import "sync"

// Mutex is a lock that may be held while its holder waits for the network. A goroutine that waits for a sync.Mutex
// stops the virtual clock of tests, so that holder would wait for ever. The zero value is unlocked.
type Mutex struct {
	once sync.Once
	held chan struct{}
}

func (m *Mutex) slot() chan struct{} {
	m.once.Do(func() { m.held = make(chan struct{}, 1) })
	return m.held
}

// Lock waits for the lock.
func (m *Mutex) Lock() { m.slot() <- struct{}{} }

// TryLock takes the lock if it is free, and reports whether it was.
func (m *Mutex) TryLock() bool {
	select {
	case m.slot() <- struct{}{}:
		return true
	default:
		return false
	}
}

// Unlock frees the lock, which must be held.
func (m *Mutex) Unlock() { <-m.slot() }
