package disgobot

import (
	"sync"

	"github.com/disgoorg/disgo/bot"
)

// listeners is the client's EventManager. disgo's own manager dispatches one event at a time, however long the
// listeners take. So this type keeps a pool of disgo's managers, one for each event in flight, all with the same
// listeners.
type listeners struct {
	bot.EventManager                                  // the first manager; serves the methods not overridden here
	first            *manager                         // that same manager, as a member of the pool
	build            func() (bot.EventManager, error) // builds a manager with the options' listeners

	mu      sync.Mutex // guards what follows
	free    []*manager
	changes []func(bot.EventManager) // additions and removals of listeners since New
}

// manager is a pooled disgo manager.
type manager struct {
	bot.EventManager

	mu      sync.Mutex // guards applied, since events may share the first manager
	applied int        // how many of listeners.changes it has applied
}

// newListeners returns a pool that starts with the manager first.
func newListeners(first bot.EventManager, build func() (bot.EventManager, error)) *listeners {
	m := &manager{EventManager: first}
	return &listeners{EventManager: first, first: m, build: build, free: []*manager{m}}
}

// DispatchEvent implements bot.EventManager.
func (l *listeners) DispatchEvent(e bot.Event) {
	m, changes := l.take()
	if m == nil {
		m = l.another()
	}
	if m == nil {
		m = l.first // disgo's manager does its own locking
	} else {
		defer l.put(m)
	}
	m.update(changes)
	m.DispatchEvent(e)
}

// AddEventListeners implements bot.EventManager.
func (l *listeners) AddEventListeners(more ...bot.EventListener) {
	l.change(func(m bot.EventManager) { m.AddEventListeners(more...) })
}

// RemoveEventListeners implements bot.EventManager.
func (l *listeners) RemoveEventListeners(some ...bot.EventListener) {
	l.change(func(m bot.EventManager) { m.RemoveEventListeners(some...) })
}

func (l *listeners) change(f func(bot.EventManager)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.changes = append(l.changes, f)
}

// take returns an idle manager, or nil, and the changes that a manager must have.
func (l *listeners) take() (m *manager, changes []func(bot.EventManager)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if n := len(l.free); n > 0 {
		m = l.free[n-1]
		l.free = l.free[:n-1]
	}
	return m, l.changes
}

// another builds one more manager for the pool. It returns nil if the client's options supply a manager of their own,
// or if the build fails although it succeeded in New.
func (l *listeners) another() *manager {
	made, err := l.build()
	if err != nil || made == l.EventManager {
		return nil
	}
	return &manager{EventManager: made}
}

func (l *listeners) put(m *manager) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.free = append(l.free, m)
}

// update applies the changes that the manager lacks.
func (m *manager) update(changes []func(bot.EventManager)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for ; m.applied < len(changes); m.applied++ {
		changes[m.applied](m.EventManager)
	}
}

var _ bot.EventManager = (*listeners)(nil)
