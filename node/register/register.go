// Package register tells the cluster that a process is up, as soon as its state is recent. From
// then on it may get shards.
package register

import (
	"context"
	"errors"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/node/found"
	"github.com/botnode/botnode/replica"
)

// ErrDeclaredDead is given to Options.Fatal when the cluster has recorded this process as dead, for
// example after a firewall refused connections to it. The process gets no more work until it restarts
// with a new incarnation.
var ErrDeclaredDead = errors.New("the cluster has declared this process dead: it has to start again")

// Options configure a Registrar.
type Options struct {
	Up       fsm.Up       // the process, its weight and its shard limit
	Program  *fsm.Program // its handlers
	State    *replica.Replica
	Raft     *consensus.Raft
	Founding *found.Founding
	// Lacks names a bot for which this node has no token, or "".
	Lacks func() string
	// Open prepares the process for work, and reports whether it may register. It is called once, when the state is
	// recent.
	Open func(context.Context) bool
	// Fatal is called when the process must end.
	Fatal func(error)
	Log   *zap.Logger
}

// Registrar registers one process.
type Registrar struct {
	o      Options
	opened bool // Options.Open has succeeded; only Follow uses it
}

// New returns the Registrar of a process.
func New(o Options) *Registrar { return &Registrar{o: o} }

// Registered reports whether the process is up in the state that this node has applied.
func (r *Registrar) Registered() (ok bool) {
	r.o.State.View(func(s *fsm.State) { ok = s.IsUp(r.o.Up.Node) })
	return ok
}

// CatchingUp reports whether the node is a member whose process has yet to catch up or register.
func (r *Registrar) CatchingUp() bool {
	return r.o.State.Member() && r.due()
}

// due reports whether there is something to register.
func (r *Registrar) due() bool {
	return !r.o.State.CaughtUp() || r.o.Lacks() == "" && !r.Registered()
}

// Follow registers the process with the cluster, again after a restore, until ctx ends.
func (r *Registrar) Follow(ctx context.Context) {
	for {
		changed, look := r.o.State.TopologyChanged(), time.Second
		if r.due() {
			look = 100 * time.Millisecond // leader and membership changes aren't signalled
			if r.o.Raft.Leader().Known && r.o.State.Member() {
				r.register(ctx)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-time.After(pause.Next(look)):
		}
	}
}

// timeout bounds each of the two steps of an attempt: catching up, and registering.
const timeout = 5 * time.Second

// ready catches up and opens the process, and reports whether it may register now.
func (r *Registrar) ready(life context.Context) bool {
	ctx, cancel := context.WithTimeout(life, timeout)
	defer cancel()
	if err := r.o.State.Sync(ctx); err != nil || r.o.Lacks() != "" || r.o.Founding.Held() {
		return false
	}
	if !r.opened && !r.o.Open(life) {
		<-life.Done() // the process ends
		return false
	}
	r.opened = true
	return true
}

// register registers the process once its state is recent. If it registered
// earlier, it would get shards while it still reads the log, and others could
// serve them at once.
func (r *Registrar) register(life context.Context) {
	if !r.ready(life) {
		return
	}
	ctx, cancel := context.WithTimeout(life, timeout)
	defer cancel()
	// Register the handlers first: once the process is up, it may get a shard and its events.
	res, err := r.o.State.Propose(ctx, r.o.Program)
	if err == nil && res.Code == fsm.OK {
		res, err = r.o.State.Propose(ctx, &r.o.Up)
	}
	switch {
	case err != nil:
	case res.Code == fsm.OK:
		_ = pause.Until(ctx, r.Registered) // on timeout, Follow proposes again
		r.o.Founding.Over()
	case res.Code == fsm.Refused && res.Version == r.o.Up.Node.Inc:
		r.o.Log.Error("this process was declared dead and must start again", zap.String("code", "declared_dead"))
		r.o.Fatal(ErrDeclaredDead)
		<-life.Done()
	case res.Code == fsm.Refused:
		r.o.Log.Error("the cluster knows a newer process of this node; stop one of them",
			zap.String("code", "id_conflict"), zap.Uint64("newer_incarnation", res.Version))
		_ = pause.For(life, 2*time.Second)
	}
}
