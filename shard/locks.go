package shard

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
)

// ErrLockLost ends the context of a lock that another process may hold now.
var ErrLockLost = errors.New("this process no longer holds the lock")

// errReleased is the cause of a lock's end when its holder released it.
var errReleased = errors.New("the lock was released")

// lockPollInterval is how often held and awaited locks are polled. A node that has lost its leader sees no changes of
// the state, so only polling tells it to give its locks up. The leader frees those locks a quarter of Timing.Fresh
// after the node's freshness has ended, and the node must have noticed by then.
const lockPollInterval = 50 * time.Millisecond

// lockID names a lock of a bot.
type lockID struct{ bot, name string }

// Held is a named lock that this process holds. Its context ends when the lock
// is lost or released.
type Held struct {
	// Fence is a number that rises with each acquisition of the lock: see fsm.LockState.
	Fence uint64

	id     lockID
	t      *lockTable
	ctx    context.Context
	cancel context.CancelCauseFunc
}

// Context ends, with its cause, when this process must no longer act as the
// holder.
func (h *Held) Context() context.Context { return h.ctx }

// Release gives the lock back. It may be called more than once.
func (h *Held) Release() {
	h.t.mu.Lock()
	if h.t.held[h.id] == h {
		delete(h.t.held, h.id)
	}
	h.t.mu.Unlock()
	h.cancel(errReleased)
	h.t.notify()
}

// lockTable reconciles the locks that this process wants with the applied state. It looks only at the present state,
// not at the answers to its proposals: if the state gives this process a lock that no caller wants, as after a retried
// proposal, the lock is released.
type lockTable struct {
	m    *Manager
	wake chan struct{} // holds a token if there may be something to do

	mu      sync.Mutex // guards what follows
	held    map[lockID]*Held
	waiting map[lockID][]chan *Held // waiters in order; each channel has capacity 1
	sent    map[string]bool         // proposals in flight, by key
	given   map[lockID]uint64       // the last fence handed out or released, which must not be reused
}

func newLockTable(m *Manager) *lockTable {
	return &lockTable{
		m: m, wake: make(chan struct{}, 1),
		held: make(map[lockID]*Held), waiting: make(map[lockID][]chan *Held), sent: make(map[string]bool),
		given: make(map[lockID]uint64),
	}
}

func (t *lockTable) notify() { signal(t.wake) }

// Lock waits until this process holds a named lock of a bot.
func (m *Manager) Lock(ctx context.Context, bot, name string) (*Held, error) {
	if len(name) > fsm.MaxKey { // the state would refuse it again and again
		return nil, fmt.Errorf("lock name must be at most %d bytes long, got %d", fsm.MaxKey, len(name))
	}
	t := m.locks
	id := lockID{bot, name}
	ch := make(chan *Held, 1)
	t.mu.Lock()
	t.waiting[id] = append(t.waiting[id], ch)
	t.mu.Unlock()
	t.notify()
	var err error
	select {
	case h := <-ch:
		return h, nil
	case <-ctx.Done():
		err = context.Cause(ctx)
	case <-m.ctx.Done():
		err = errStopping
	}
	t.removeWaiter(id, ch)
	select {
	case h := <-ch: // the lock arrived at the same moment
		h.Release()
	default:
	}
	return nil, err
}

func (t *lockTable) removeWaiter(id lockID, ch chan *Held) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.waiting[id] = slices.DeleteFunc(t.waiting[id], func(w chan *Held) bool { return w == ch })
	if len(t.waiting[id]) == 0 {
		delete(t.waiting, id)
	}
}

func (t *lockTable) run() {
	timer := time.NewTimer(lockPollInterval)
	defer timer.Stop()
	for {
		select {
		case <-t.m.ctx.Done():
			t.mu.Lock()
			for _, h := range t.held {
				h.cancel(errStopping)
			}
			t.mu.Unlock()
			return
		case <-t.wake:
		case <-timer.C:
		}
		wait := time.Second
		if t.reconcile() {
			wait = lockPollInterval
		}
		timer.Reset(pause.Next(wait))
	}
}

// lockView is what the applied state says of locks.
type lockView struct {
	generation uint64
	mine       map[lockID]uint64 // fences of the locks that are this process's
	taken      map[lockID]bool   // locks that any process holds
	botsHeld   bool              // the state refuses every lock
	removed    []string          // bots whose locks nobody can have
}

// view reads the state of this process's locks, and of those that it awaits.
func (t *lockTable) view() lockView {
	v := lockView{mine: make(map[lockID]uint64), taken: make(map[lockID]bool)}
	t.m.o.Machine.View(func(_ uint64, s *fsm.State) {
		v.generation = s.Generation
		v.removed = s.RemovedBots()
		v.botsHeld = s.BotsHeld != ""
		for _, bot := range s.BotNames() {
			s.Bot(bot).Locks(func(name string, l fsm.LockState) {
				id := lockID{bot, name}
				v.taken[id] = true
				if l.Holder == t.m.o.Self {
					v.mine[id] = l.Fence
				}
			})
		}
	})
	return v
}

// reconcile compares the locks with the applied state once: it ends the locks that are lost, hands out those that were
// won, and proposes Lock and Unlock. It reports whether any lock is held or awaited.
func (t *lockTable) reconcile() bool {
	// Check whether the node is fresh (a leader has answered it recently) before reading the state. If it is fresh, the
	// state then shows every lock that was taken from it while it was out of contact.
	fresh := t.m.Fresh()
	v := t.view()
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, h := range t.held {
		switch {
		case !fresh:
			h.cancel(ErrNotFresh)
		case v.mine[id] != h.Fence:
			h.cancel(ErrLockLost)
		default:
			continue
		}
		delete(t.held, id)
	}
	for id, fence := range v.mine {
		if t.held[id] != nil {
			continue
		}
		if fresh && len(t.waiting[id]) > 0 && t.given[id] != fence {
			t.grant(id, fence)
			continue
		}
		t.given[id] = fence // the Unlock may commit at any moment, so nobody gets this fence any more
		t.propose(v.generation, "unlock "+id.bot+"/"+id.name, &fsm.Unlock{Bot: id.bot, Name: id.name, Fence: fence})
	}
	for id, fence := range t.given {
		if v.mine[id] != fence && t.held[id] == nil {
			delete(t.given, id) // this fence can't come again, since fences only rise
		}
	}
	for id := range t.waiting {
		if !v.taken[id] && fresh && !v.botsHeld && !slices.Contains(v.removed, id.bot) {
			t.propose(v.generation, "lock "+id.bot+"/"+id.name, &fsm.Lock{Bot: id.bot, Name: id.name, Node: t.m.o.Self})
		}
	}
	return len(t.held)+len(t.waiting)+len(v.mine) > 0
}

// grant hands a lock to its first waiter.
func (t *lockTable) grant(id lockID, fence uint64) {
	ctx, cancel := context.WithCancelCause(t.m.ctx)
	h := &Held{Fence: fence, id: id, t: t, ctx: ctx, cancel: cancel}
	t.held[id] = h
	t.given[id] = fence
	ch := t.waiting[id][0]
	t.waiting[id] = t.waiting[id][1:]
	if len(t.waiting[id]) == 0 {
		delete(t.waiting, id)
	}
	ch <- h
}

// propose proposes a command, unless it is in flight. A later reconcile retries a failed proposal. t.mu is held.
func (t *lockTable) propose(generation uint64, key string, cmd fsm.Command) {
	if t.sent[key] {
		return
	}
	t.sent[key] = true
	// submit blocks while the queue is full, and the loop must go on cancelling the locks of a node that isn't fresh.
	t.m.wg.Go(func() {
		t.m.submit(fsm.Encode(generation, cmd), func(fsm.Result, error) {
			t.mu.Lock()
			delete(t.sent, key)
			t.mu.Unlock()
			// The loop isn't woken, or it would spin on errors. It polls again soon.
		})
	})
}
