// Package controller (not public API) is a node's side of workers, which are bots in discord.js or discord.py that
// botnode runs. It also serves those clients of the proxy that catch up on the events which they have missed.
//
// Package worker/protocol, "the protocol" in the comments here, makes all decisions and does no I/O. This package gives
// the protocol its inputs and carries out its actions: it serves the links to supervisors and add-ons, proposes
// commands, makes keys, sends REST requests (see Host.Send), and records what became of each event.
//
// A copy is one running instance of a worker or of such a client. A supervisor starts and stops the processes of
// copies. The add-on is botnode's code inside a worker's process. docs/design/workers.md explains how they work
// together.
package controller

import (
	"context"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/diagnostics/botlog"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/worker/protocol"
)

// Backend is the node that the Host is part of. proxy.Backend describes the methods.
type Backend interface {
	clients.Replica
	Changed() <-chan struct{}
	Apply(ctx context.Context, build func(*fsm.State) fsm.Command) (fsm.Result, error)
	Report(ctx context.Context, cmd fsm.Command) error
	Propose(ctx context.Context, cmd fsm.Command) (fsm.Result, error)
	Self() fsm.NodeRef
	Wall() time.Time
	REST(bot string) (http.RoundTripper, string, error)
	ApplyReadEvents(ctx context.Context, bot string, guild discord.Snowflake)
	Distance(bot string) deferral.Distance
	Warm(ctx context.Context, bot string)
	Speak(ctx context.Context, bot string, shard int, op discord.Opcode, d []byte) error
}

// Options configure a Host.
type Options struct {
	Backend Backend
	// Keys has the client keys that this node accepts. The Host adds a key for each copy of a worker.
	Keys *clients.Keys
	// Contact returns nil while the node is in contact with its cluster, even if it is about to stop.
	Contact func() error
	// LeadsAlone, unless it is nil, reports whether the node is its cluster's only voter.
	LeadsAlone func() bool
	// IsLinked and MajorityStops are passed on in protocol.Host.
	IsLinked      func(fsm.NodeRef) bool
	MajorityStops func(*fsm.State) bool
	// Secret authenticates the supervisor that runs in the node's own process. It is "" if there is no such supervisor.
	Secret string
	// CommitFiles returns when the files that the node's own worker has written so far are committed. It is nil if the
	// node has no worker.
	CommitFiles func(context.Context) error
	// NoteWritten takes the path of a link.OpWrote. It is nil if the node has no worker.
	NoteWritten func(path string)
	// CallNode passes a request to Host.Deliver at another node.
	CallNode func(ctx context.Context, node string, request []byte) error
	// AwaitClient, unless it is nil, returns when a client's gateway connections at this node have been sent the
	// committed events, or after a short time.
	AwaitClient func(context.Context, clients.Client)
	// Warmup is how long a library without an add-on gets to handle its guilds, before it is sent events.
	Warmup time.Duration
	// Stories records what the copies do with their events. It may be nil.
	Stories story.Recorder
	// Errors records those errors of the copies that belong in no event's story. It may be nil.
	Errors story.Recorder
	// Hide removes the secrets that the node knows from the text of an error. It may be nil.
	Hide func(string) string
	// Output takes the workers' lines, and botnode's own about them. It must not wait for I/O, and may be nil.
	Output func(bot string, lines ...botlog.Line)
	Logger *zap.Logger
}

// Host runs the protocol for all copies of one node. It is safe for concurrent use.
type Host struct {
	o      Options
	ctx    context.Context //nolint:containedctx // it ends with the host
	cancel context.CancelFunc
	wg     sync.WaitGroup // counts the loop, the calls and the links
	wake   signal         // makes the loop take a step
	// timeZero is the instant from which a protocol.Time counts.
	timeZero time.Time
	// tokenLocks has a lock for each interaction's token. A request holds that lock while it may change the
	// interaction's deferral.Record.
	tokenLocks rest.InProgress

	// mu guards the fields below. It is taken before a view of the state, and never held across I/O.
	mu       sync.Mutex
	protocol *protocol.Host
	copies   map[uint64]*Copy // by id
	lineages map[fsm.ConsumerRef]*lineage
	// calls has the actions that are under way in goroutines, each with the function that cancels it.
	calls map[*protocol.Call]context.CancelFunc
	// execs has the execs that are running, by the hashes of their keys. They run at ownSource, which is the source of
	// the supervisor in the node's own process.
	execs     map[[32]byte]clients.Client
	ownSource source
}

const (
	// applyTimeout bounds one proposal.
	applyTimeout = 3 * time.Second
	// closeTimeout is how long the copies have to report their ends when the host closes.
	closeTimeout = 2 * time.Second
)

// New starts a host. Close or Abort ends it.
func New(o Options) *Host {
	// The protocol's periodic work falls on multiples of its periods. Counting from a multiple of pause.Beat makes the
	// host wake together with the process's other loops, which saves CPU time.
	now := time.Now()
	lastBeat := now.Add(-time.Duration(now.UnixNano()) % pause.Beat)
	h := &Host{
		o: o, wake: newSignal(), timeZero: lastBeat,
		protocol: &protocol.Host{
			Self: o.Backend.Self(), Warmup: o.Warmup, Rand: rand.Uint64, KeepsOutput: o.Output != nil,
			IsLinked: o.IsLinked, MajorityStops: o.MajorityStops,
		},
		lineages: map[fsm.ConsumerRef]*lineage{},
		copies:   map[uint64]*Copy{},
		calls:    map[*protocol.Call]context.CancelFunc{},
		execs:    map[[32]byte]clients.Client{},
	}
	h.ctx, h.cancel = context.WithCancel(context.Background())
	h.wg.Go(h.loop)
	return h
}

// Close ends all links, gives the copies a moment to report their ends to the cluster, and then ends the host.
func (h *Host) Close() {
	h.input(h.protocol.Close)
	ctx, cancel := context.WithTimeout(h.ctx, closeTimeout)
	defer cancel()
	h.poll(ctx, h.protocol.Vacant) // the leader removes the copies that are left after the timeout
	h.Abort()
}

// Abort ends the host as the death of its process would: the cluster is told nothing.
func (h *Host) Abort() {
	h.locked(func() {
		h.cancel()
		h.protocol.Abort()
	})
	h.wg.Wait()
}

// HandOver has the copies of supervisors in other processes replaced by copies at other nodes. It returns when the old
// copies have ended, or when ctx has.
func (h *Host) HandOver(ctx context.Context) { h.poll(ctx, h.protocol.HandOver) }

// poll gives the protocol an input again and again, until the input returns true or ctx ends.
func (h *Host) poll(ctx context.Context, input func() bool) {
	_ = pause.Poll(ctx, protocol.RetryAfter, func() (done bool) {
		h.input(func() { done = input() })
		return done
	})
}

// Copy returns the copy that a client's key was made for. It returns nil if that copy has ended, or if the key isn't a
// copy's.
func (h *Host) Copy(client clients.Client) *Copy {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.copies[client.Copy]
}

// apply proposes a command once, and returns its result when this node has applied it.
func (h *Host) apply(ctx context.Context, cmd fsm.Command) (fsm.Result, error) {
	return h.o.Backend.Apply(ctx, func(*fsm.State) fsm.Command { return cmd })
}

// commit proposes a command again and again, until it has a result or ctx ends. That is safe, because all commands that
// this package proposes may be applied twice.
func (h *Host) commit(ctx context.Context, cmd fsm.Command) (res fsm.Result, err error) {
	err = retry(ctx, func(ctx context.Context) (err error) {
		res, err = h.apply(ctx, cmd)
		return err
	})
	return res, err
}

// retry calls ask until it succeeds or ctx ends. Each try gets applyTimeout.
func retry(ctx context.Context, ask func(context.Context) error) error {
	return pause.Try(ctx, protocol.RetryAfter, func() error {
		ctx, cancel := context.WithTimeout(ctx, applyTimeout)
		defer cancel()
		return ask(ctx)
	})
}

// signal wakes one goroutine, which receives from it. Several calls of raise may wake it only once.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) raise() {
	select {
	case s <- struct{}{}:
	default:
	}
}
