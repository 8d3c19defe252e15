// Package controller (not public API) is a node's side of workers, and of clients that catch up. It offers copies for
// supervisors, reads the journal for the copies that run here, and reports their progress and their ends.
// docs/design/workers.md explains it.
package controller

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/internal/story"
	"github.com/botnode/botnode/proxy/clients"
)

// Backend is the node. proxy.Backend describes the methods.
type Backend interface {
	clients.Replica
	Changed() <-chan struct{}
	Apply(ctx context.Context, build func(*fsm.State) fsm.Command) (fsm.Result, error)
	Report(ctx context.Context, cmd fsm.Command) error
	Self() fsm.NodeRef
	Wall() time.Time
	REST(bot string) (http.RoundTripper, string, error)
}

// Options configure a Host.
type Options struct {
	Backend Backend
	Keys    *clients.Keys
	// Contact returns nil while the node is in contact with its cluster, even if it is about to stop.
	Contact func() error
	// Secret is what the node's own supervisor shows; "" if there is none.
	Secret string
	// Warmup is how long a library without an add-on gets to handle its guilds, before events follow.
	Warmup time.Duration
	// Stories records what the copies do with their events. May be nil.
	Stories story.Recorder
	Logger  *zap.Logger
}

// Host has the copies of one node.
type Host struct {
	o      Options
	ctx    context.Context //nolint:containedctx // it ends with the host
	cancel context.CancelFunc
	wg     sync.WaitGroup
	sweep  signal

	mu          sync.Mutex // guards what follows
	closed      bool
	copies      map[uint64]*Copy // by id; nil for an offer
	supervisors map[*supervisorConn]struct{}
}

const (
	// applyTimeout bounds one proposal, and retryAfter is the pause before the next.
	applyTimeout = 3 * time.Second
	retryAfter   = 20 * time.Millisecond
	// sweepEvery is how often the host looks for copies of its node that it doesn't know.
	sweepEvery = time.Second
	// closeTimeout is how long the copies have to report their ends when the host closes.
	closeTimeout = 2 * time.Second
)

var errClosed = errors.New("this node is shutting down")

// New starts a host. Close or Abort ends it.
func New(o Options) *Host {
	h := &Host{o: o, sweep: newSignal(), copies: map[uint64]*Copy{}, supervisors: map[*supervisorConn]struct{}{}}
	h.ctx, h.cancel = context.WithCancel(context.Background())
	h.wg.Go(h.sweepLoop)
	return h
}

// Close ends all links, and gives the copies a moment to report their ends.
func (h *Host) Close() {
	h.closeLinks()
	ctx, cancel := context.WithTimeout(h.ctx, closeTimeout)
	defer cancel()
	_ = pause.Poll(ctx, retryAfter, func() bool { // what is left, the leader removes
		h.mu.Lock()
		defer h.mu.Unlock()
		return len(h.copies) == 0
	})
	h.Abort()
}

// Abort ends the host as the death of its process would.
func (h *Host) Abort() {
	h.cancel()
	h.closeLinks()
	h.wg.Wait()
}

func (h *Host) closeLinks() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.closed = true
	for s := range h.supervisors {
		_ = s.conn.Close()
	}
}

// enter counts work that Close waits for, and calls register under the lock. It reports false if the host is closed.
func (h *Host) enter(register func()) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.closed {
		h.wg.Add(1)
		register()
	}
	return !h.closed
}

// newID returns the id of a new copy. The host knows it until forget.
func (h *Host) newID() uint64 {
	id := rand.Uint64N(1<<53-1) + 1 // exact in JavaScript
	h.mu.Lock()
	defer h.mu.Unlock()
	h.copies[id] = nil
	return id
}

// forget drops a copy or an offer. If the state still has it, the next sweep removes it.
func (h *Host) forget(id uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.copies, id)
	h.sweep.raise()
}

// Copy returns the copy that a client's key was made for; nil if it has ended, or the key is another one.
func (h *Host) Copy(client clients.Client) *Copy {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.copies[client.Copy]
}

// sweepLoop removes those copies of this process from the state that the host doesn't know.
func (h *Host) sweepLoop() {
	tick := pause.NewTicker(sweepEvery)
	defer tick.Stop()
	for {
		select {
		case <-h.ctx.Done():
			return
		case <-tick.C:
		case <-h.sweep:
		}
		for _, cmd := range h.ownCopies() {
			h.mu.Lock()
			_, known := h.copies[cmd.ID]
			h.mu.Unlock()
			if !known {
				_, _ = h.apply(h.ctx, cmd) // the next sweep tries again
			}
		}
	}
}

// ownCopies returns the command that would remove it, for each copy of this process.
func (h *Host) ownCopies() (cmds []*fsm.UpdateCopy) {
	self := h.o.Backend.Self()
	h.o.Backend.View(func(s *fsm.State) {
		for _, bot := range s.BotNames() {
			b := s.Bot(bot)
			for _, name := range b.ConsumerNames() {
				c, _ := b.Consumer(name)
				for _, cp := range c.Copies {
					if cp.Node == self {
						ref := fsm.ConsumerRef{Bot: bot, Consumer: name}
						cmds = append(cmds, &fsm.UpdateCopy{ConsumerRef: ref, ID: cp.ID, State: fsm.CopyGone})
					}
				}
			}
		}
	})
	return cmds
}

// consumer returns a consumer as this node has applied it; an empty one if there is none.
func (h *Host) consumer(ref fsm.ConsumerRef) (c fsm.Consumer) {
	h.o.Backend.View(func(s *fsm.State) {
		if b := s.Bot(ref.Bot); b != nil {
			c, _ = b.Consumer(ref.Consumer)
		}
	})
	return c
}

// ready returns why the host can't take a copy now, or nil.
func (h *Host) ready() error {
	err := h.o.Contact()
	h.o.Backend.View(func(s *fsm.State) {
		if err == nil && !s.Allows(fsm.KindOffer) {
			err = errors.New("workers need a newer data format (rules version 7): " +
				"upgrade all nodes, then run `botnode upgrade finalize`")
		}
	})
	return err
}

// apply proposes a command once.
func (h *Host) apply(ctx context.Context, cmd fsm.Command) (fsm.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, applyTimeout)
	defer cancel()
	return h.o.Backend.Apply(ctx, func(*fsm.State) fsm.Command { return cmd })
}

// commit proposes a command until it has a result, or ctx ends. All commands of consumers may be repeated.
func (h *Host) commit(ctx context.Context, cmd fsm.Command) (res fsm.Result, err error) {
	err = pause.Try(ctx, retryAfter, func() (err error) {
		res, err = h.apply(ctx, cmd)
		return err
	})
	return res, err
}

// await returns when ok is true. It asks after each change of the state.
func (h *Host) await(ctx context.Context, ok func() bool) error {
	for {
		changed := h.o.Backend.Changed() // first, so that no change is missed
		if ok() {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// signal wakes one goroutine. Several raises may count as one.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) raise() {
	select {
	case s <- struct{}{}:
	default:
	}
}
