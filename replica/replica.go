// Package replica (not public API) reads this node's copy of the cluster's state, and proposes changes to the state. It
// shows what this node has applied, proposes commands to the cluster's log, and waits until this node has applied what
// was committed. The admin API, the proxy and the node itself work on the state through this package.
//
// The package decides nothing: package fsm defines what a command does.
package replica

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
)

// Log is the cluster's log, as this node takes part in it.
type Log interface {
	// Propose returns the result of a committed command. It retries across changes of leader until ctx ends.
	Propose(ctx context.Context, cmd []byte) ([]byte, error)
	// LinearizableIndex returns an index that covers all that was committed before
	// the call.
	LinearizableIndex(ctx context.Context) (uint64, error)
	// WaitApplied waits until this node has applied the log up to an index.
	WaitApplied(ctx context.Context, index uint64) error
	// Leader returns the leader that this node knows.
	Leader() consensus.Leader
	// Member reports whether this node is a server of the log's configuration.
	Member() bool
}

// Options configure a Replica. All fields are required.
type Options struct {
	Machine *fsm.Machine
	Log     Log
	// ClusterID returns the id of the cluster that this node belongs to, "" for none.
	ClusterID func() string
	// Fresh reports whether a leader has answered this node recently.
	Fresh func() bool
}

// Replica is a node's copy of the state. Its methods are safe for concurrent use.
type Replica struct {
	o        Options
	synced   atomic.Bool // Sync has succeeded once
	topology topology
}

// New returns the replica of a node.
func New(o Options) *Replica {
	r := &Replica{o: o}
	o.Machine.Observe(&r.topology)
	return r
}

// View shows the applied state, and returns the index up to which it was applied. f
// must be quick, and may keep only what package fsm documents as immutable.
func (r *Replica) View(f func(s *fsm.State)) (index uint64) {
	r.o.Machine.View(func(at uint64, s *fsm.State) {
		index = at
		f(s)
	})
	return index
}

// Bot is View for one bot. It returns ErrUnknownBot if there is no bot with the name.
func (r *Replica) Bot(name string, f func(b *fsm.Bot)) (index uint64, err error) {
	err = ErrUnknownBot
	index = r.View(func(s *fsm.State) {
		if b := s.Bot(name); b != nil {
			err = nil
			f(b)
		}
	})
	return index, err
}

// Member reports whether this node is in a cluster.
func (r *Replica) Member() bool { return r.o.Log.Member() }

// Changed returns a channel that is closed after the next change of the state. Call it before reading the state, so
// that no change is missed.
func (r *Replica) Changed() <-chan struct{} { return r.o.Machine.Changed() }

// Await waits until ok is true of the applied state. It returns an error if ctx ends
// before that.
func (r *Replica) Await(ctx context.Context, ok func(s *fsm.State) bool) error {
	return r.await(ctx, r.Changed, ok)
}

func (r *Replica) await(ctx context.Context, next func() <-chan struct{}, ok func(s *fsm.State) bool) error {
	for {
		changed := next() // before the state is read, so that no change is missed
		done := false
		r.View(func(s *fsm.State) { done = ok(s) })
		if done {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// Freshness says how recent the state is that this node shows.
type Freshness struct {
	Index  uint64 // the applied index
	Stale  bool   // no leader has answered this node recently
	Leader string // id of the leader that this node knows, or ""
}

// Freshness says how recent the state is now.
func (r *Replica) Freshness() Freshness {
	f := Freshness{Index: r.o.Machine.Index(), Stale: !r.o.Fresh()}
	if l := r.o.Log.Leader(); l.Known {
		f.Leader = l.ID
	}
	return f
}

// Timeout is the timeout of an operation that a caller waits for.
const Timeout = 15 * time.Second

// Sync waits until this node has applied everything that was committed before the
// call. If no quorum answers, the error is ErrNoQuorum.
func (r *Replica) Sync(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	index, err := r.o.Log.LinearizableIndex(ctx)
	if err == nil {
		err = r.o.Log.WaitApplied(ctx, index)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNoQuorum, err)
	}
	r.synced.Store(true)
	return nil
}

// CaughtUp reports whether Sync has succeeded at least once since the process began. Before that the state may be
// incomplete. A node without a cluster has nothing to catch up with.
func (r *Replica) CaughtUp() bool { return r.o.ClusterID() == "" || r.synced.Load() }
