// Package controller (not public API) is a node's side of workers, and of clients that catch up. It carries out what
// worker/protocol decides: it has the links, the proposals, the copies' keys, guilds and requests, and their stories.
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

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/deferral"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/internal/story"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/worker/protocol"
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
	Distance(bot string) deferral.Distance
	Warm(ctx context.Context, bot string)
	Speak(ctx context.Context, bot string, shard int, op discord.Opcode, d []byte) error
}

// Options configure a Host.
type Options struct {
	Backend Backend
	Keys    *clients.Keys
	// Contact returns nil while the node is in contact with its cluster, even if it is about to stop.
	Contact func() error
	// Secret is what the node's own supervisor shows; "" if there is none.
	Secret string
	// CommitFiles returns when what the node's own worker has written so far is committed. It is nil without --files.
	CommitFiles func(context.Context) error
	// Warmup is how long a library without an add-on gets to handle its guilds, before events follow.
	Warmup time.Duration
	// Stories records what the copies do with their events. May be nil.
	Stories story.Recorder
	// Errors takes their errors that belong in no story. May be nil.
	Errors story.Recorder
	Logger *zap.Logger
}

// Host has the copies of one node.
type Host struct {
	o      Options
	ctx    context.Context //nolint:containedctx // it ends with the host
	cancel context.CancelFunc
	wg     sync.WaitGroup
	wake   signal    // for the loop
	epoch  time.Time // the zero of the rules' time
	// answering has the tokens of the interactions whose record a request may change. Other requests wait for that.
	answering rest.InProgress

	mu     sync.Mutex // guards what follows. It is taken before a view of the state, and never held across I/O
	rules  *protocol.Host
	copies map[uint64]*Copy                      // by id
	calls  map[*protocol.Call]context.CancelFunc // those that are under way
}

const (
	// applyTimeout bounds one proposal.
	applyTimeout = 3 * time.Second
	// closeTimeout is how long the copies have to report their ends when the host closes.
	closeTimeout = 2 * time.Second
)

// New starts a host. Close or Abort ends it.
func New(o Options) *Host {
	now := time.Now()
	h := &Host{
		o: o, wake: newSignal(), copies: map[uint64]*Copy{}, calls: map[*protocol.Call]context.CancelFunc{},
		rules: &protocol.Host{Self: o.Backend.Self(), Warmup: o.Warmup, Rand: rand.Uint64},
		epoch: now.Add(-time.Duration(now.UnixNano()) % pause.Beat), // so the host wakes with the process's other loops
	}
	h.ctx, h.cancel = context.WithCancel(context.Background())
	h.wg.Go(h.loop)
	return h
}

// Close ends all links, and gives the copies a moment to report their ends.
func (h *Host) Close() {
	h.input(h.rules.Close)
	ctx, cancel := context.WithTimeout(h.ctx, closeTimeout)
	defer cancel()
	h.poll(ctx, h.rules.Vacant) // what is left, the leader removes
	h.Abort()
}

// Abort ends the host as the death of its process would.
func (h *Host) Abort() {
	h.locked(func() {
		h.cancel()
		h.rules.Abort()
	})
	h.wg.Wait()
}

// HandOver has the copies of remote supervisors replaced at other nodes. It returns when they have ended, or ctx has.
func (h *Host) HandOver(ctx context.Context) { h.poll(ctx, h.rules.HandOver) }

// poll repeats an input until it returns true, or ctx ends.
func (h *Host) poll(ctx context.Context, input func() bool) {
	_ = pause.Poll(ctx, protocol.RetryAfter, func() (done bool) {
		h.input(func() { done = input() })
		return done
	})
}

// Copy returns the copy that a client's key was made for; nil if it has ended, or the key is another one.
func (h *Host) Copy(client clients.Client) *Copy {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.copies[client.Copy]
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

func (h *Host) apply(ctx context.Context, cmd fsm.Command) (fsm.Result, error) {
	return h.o.Backend.Apply(ctx, func(*fsm.State) fsm.Command { return cmd })
}

// commit proposes a command until it has a result, or ctx ends. All commands of consumers may be repeated.
func (h *Host) commit(ctx context.Context, cmd fsm.Command) (res fsm.Result, err error) {
	err = retry(ctx, func(ctx context.Context) (err error) {
		res, err = h.apply(ctx, cmd)
		return err
	})
	return res, err
}

// retry asks the cluster until that succeeds, or ctx ends.
func retry(ctx context.Context, ask func(context.Context) error) error {
	return pause.Try(ctx, protocol.RetryAfter, func() error {
		ctx, cancel := context.WithTimeout(ctx, applyTimeout)
		defer cancel()
		return ask(ctx)
	})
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
