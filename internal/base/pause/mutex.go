package pause

import "sync"

// Mutex is a lock that may be held while its holder waits for the network. A sync.Mutex can't be used for that in tests
// with a virtual clock: the clock stands still while any goroutine waits for a sync.Mutex, so the holder's wait would
// never end. The zero value is unlocked.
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
