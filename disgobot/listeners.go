package disgobot

import (
	"sync"

	"github.com/disgoorg/disgo/bot"
)

// listeners is the client's EventManager. disgo's manager dispatches one event at a time, however
// long the listeners take. So this type keeps a pool of them, one per event in flight, all with the
// same listeners.
type listeners struct {
	bot.EventManager                                  // the first manager; serves the methods not overridden here
	build            func() (bot.EventManager, error) // builds a manager with the options' listeners

	mu      sync.Mutex // guards what follows
	free    []*manager
	changes []func(bot.EventManager) // additions and removals of listeners since New
}

// manager is a pooled disgo manager. changes counts the listeners.changes applied to it.
type manager struct {
	bot.EventManager
	changes int
	shared  bool // the first manager, used outside the pool; it does its own locking
}

// newListeners returns a pool that starts with the manager first.
func newListeners(first bot.EventManager, build func() (bot.EventManager, error)) *listeners {
	return &listeners{EventManager: first, build: build, free: []*manager{{EventManager: first}}}
}

// DispatchEvent implements bot.EventManager.
func (l *listeners) DispatchEvent(e bot.Event) {
	m := l.take()
	defer l.put(m)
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

// take returns an idle manager whose listeners are up to date.
func (l *listeners) take() *manager {
	l.mu.Lock()
	var m *manager
	if n := len(l.free); n > 0 {
		m, l.free = l.free[n-1], l.free[:n-1]
	}
	changes := l.changes
	l.mu.Unlock()
	if m == nil {
		m = l.another()
	}
	if !m.shared {
		for _, f := range changes[m.changes:] {
			f(m.EventManager)
		}
		m.changes = len(changes)
	}
	return m
}

// another builds a manager. If the options supply their own, or the build fails although it
// succeeded in New, the event shares the first manager.
func (l *listeners) another() *manager {
	made, err := l.build()
	if err != nil || made == l.EventManager {
		return &manager{EventManager: l.EventManager, shared: true}
	}
	return &manager{EventManager: made}
}

func (l *listeners) put(m *manager) {
	if m.shared {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.free = append(l.free, m)
}

var _ bot.EventManager = (*listeners)(nil)
