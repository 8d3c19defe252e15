// Package execs (not public API) runs an operator's commands where a worker's code and files are. An exec is one run of
// such a command: a `botnode exec`, or the migration of a deploy. The replicated state decides where and when an exec
// runs (fsm.Exec). This package starts its processes through the worker's supervisor, carries its input and output, and
// reports its end. It never starts an exec a second time. docs/design/execs.md explains the design.
package execs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/diagnostics/botlog"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/worker"
)

const (
	// keepEnded is how long the output of an exec that has ended stays after the last request about it.
	keepEnded = time.Minute
	// proposeTimeout bounds one attempt at a proposal, and retryAfter is the pause before the next.
	proposeTimeout = 3 * time.Second
	retryAfter     = 50 * time.Millisecond
)

// Cluster is the node's access to the replicated state.
type Cluster interface {
	worker.Cluster
	// Fresh reports whether the node is in contact with the leader.
	Fresh() bool
}

// Options configure a Runner. All but KeepOutput are required.
type Options struct {
	Cluster Cluster
	Bot     string
	// Run is worker.Supervisor.Exec.
	Run func(ctx, stop context.Context, e worker.Exec) (worker.ExecResult, error)
	// NewKey returns a key with which a command reaches Discord through this node, until revoke is called.
	NewKey func(ctx context.Context, bot string) (key string, revoke func())
	// CommitFiles returns when all writes to the replicated files are committed.
	CommitFiles func(context.Context) error
	// KeepOutput takes the lines of a migration for `botnode logs`. It is nil if the node keeps no output.
	KeepOutput func(bot string, lines ...botlog.Line)
	Logger     *zap.Logger
}

// Runner runs the execs of a node that has --accept-deploys. Its methods are safe for concurrent use.
type Runner struct {
	o  Options
	wg sync.WaitGroup // counts the runs that haven't ended

	mu      sync.Mutex // guards what follows
	runs    map[uint64]*run
	leaving bool // the node is stopping, so no further exec starts
}

// New returns a runner. The caller has to call Run, and Close.
func New(o Options) *Runner {
	return &Runner{o: o, runs: make(map[uint64]*run)}
}

// Run starts the migrations that the state gives to this node, and tidies up after execs, until ctx ends.
func (r *Runner) Run(ctx context.Context) {
	pause.Every(ctx, pause.Beat, func(time.Time) {
		listed := r.listed()
		for _, e := range listed {
			r.follow(ctx, e)
		}
		r.forgetEnded(listed)
	})
}

// listed returns the execs that the state has for this process.
func (r *Runner) listed() (execs []fsm.Exec) {
	self := r.o.Cluster.Self()
	r.withBot(func(_ *fsm.State, b *fsm.Bot) { execs = b.Execs() })
	return slices.DeleteFunc(execs, func(e fsm.Exec) bool { return e.Node != self })
}

// follow acts on an exec that the state has for this process. It starts a new migration. It removes any other exec that
// doesn't run here, such as one whose start or end had an unknown outcome.
func (r *Runner) follow(ctx context.Context, e fsm.Exec) {
	x := r.find(e.ID)
	if x != nil && !x.hasEnded() {
		return
	}
	if e.Mode == fsm.ExecMigration && (x == nil || x.isPutOff) {
		r.startMigration(e)
		return
	}
	failure := ""
	if x != nil {
		failure = x.failure
	}
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	_, _ = r.propose(ctx, &fsm.EndExec{ExecRef: r.ref(e.ID), Failure: failure}) // the next beat tries again
}

// forgetEnded drops the runs that have ended and that nobody asks about. A run stays while the state lists it, so that
// a migration can't be taken for a new one.
func (r *Runner) forgetEnded(listed []fsm.Exec) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.runs, func(id uint64, x *run) bool {
		isListed := slices.ContainsFunc(listed, func(e fsm.Exec) bool { return e.ID == id })
		return x.hasEnded() && !isListed && x.silence() > keepEnded
	})
}

// startMigration does nothing if the node is stopping. The state then gives the migration to another node.
func (r *Runner) startMigration(e fsm.Exec) {
	var release fsm.Release
	r.withBot(func(_ *fsm.State, b *fsm.Bot) { release, _ = b.Releases.Get(e.Release) })
	x := r.newRun(e.ID, []string{"/bin/sh", "-c", release.Migration.Command}, nil)
	if !r.add(x) {
		return
	}
	r.o.Logger.Info("running the migration", zap.Uint64("release", e.Release))
	r.keep(botlog.Line{Kind: api.LogDeploy, Release: e.Release, Text: fmt.Sprint("migrating for release ", e.Release)})
	go x.execute()
}

// start records a `botnode exec` in the state, and has it run. If start fails, the command doesn't run.
func (r *Runner) start(ctx context.Context, o api.ExecOptions) (api.Exec, error) {
	if len(o.Command) == 0 {
		return api.Exec{}, fmt.Errorf("%w: the command must name a program", errs.ErrBadRequest)
	}
	self := r.o.Cluster.Self().ID
	streams, err := openStreams(o)
	if err != nil {
		return api.Exec{}, err
	}
	x := r.newRun(max(rand.Uint64(), 1), o.Command, streams)
	if !r.add(x) {
		streams.close()
		return api.Exec{}, fmt.Errorf("%w: node %s is stopping; try again in a moment", errs.ErrRefused, self)
	}
	var cmd fsm.Command = &fsm.StartExec{ExecRef: r.ref(x.id), Alone: o.Stop}
	if o.Release != nil {
		cmd = &fsm.ExecInRelease{ExecRef: r.ref(x.id), Release: *o.Release}
	}
	res, err := r.propose(ctx, cmd)
	if err = startError(res, err); err != nil {
		x.finish(api.ExecEnd{})
		return api.Exec{}, err
	}
	x.renewLease()
	go x.execute()
	return api.Exec{Node: self, ID: x.id, Terminal: streams.isTerminal}, nil
}

// startError converts the outcome of StartExec.
func startError(res fsm.Result, err error) error {
	switch {
	case err != nil:
		return fmt.Errorf("%w: the command wasn't started: %w", errs.ErrNoQuorum, err)
	case res.Code == fsm.Conflict:
		return fmt.Errorf("%w: %s", errs.ErrConflict, res.Msg)
	case res.Code != fsm.OK:
		return fmt.Errorf("%w: %s", errs.ErrRefused, res.Msg)
	}
	return nil
}

// add registers a run, unless the node is stopping. The caller has to make the run finish.
func (r *Runner) add(x *run) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.leaving {
		return false
	}
	r.runs[x.id] = x
	r.wg.Add(1)
	return true
}

func (r *Runner) find(id uint64) *run {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.runs[id]
}

// Leave is for a node that is about to stop. It ends the commands of `botnode exec`, lets a migration finish, and
// returns when none runs any more, or when ctx ends.
func (r *Runner) Leave(ctx context.Context) {
	runs := r.refuseMore()
	for _, x := range runs {
		if !x.isMigration() {
			x.end(errStopping)
		}
	}
	for _, x := range runs {
		select {
		case <-x.ended:
		case <-ctx.Done():
		}
	}
}

// refuseMore keeps further execs from starting, and returns those that there are.
func (r *Runner) refuseMore() []*run {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.leaving = true
	return slices.Collect(maps.Values(r.runs))
}

// Close kills the processes that are left, and waits for their end.
func (r *Runner) Close() error {
	for _, x := range r.refuseMore() {
		x.abort(errStopping)
	}
	r.wg.Wait()
	return nil
}

func (r *Runner) keep(line botlog.Line) {
	if r.o.KeepOutput != nil {
		r.o.KeepOutput(r.o.Bot, line)
	}
}

func (r *Runner) ref(id uint64) fsm.ExecRef {
	return fsm.ExecRef{Bot: r.o.Bot, ID: id, Node: r.o.Cluster.Self()}
}

// withBot calls f with the applied state, unless the bot has been removed.
func (r *Runner) withBot(f func(*fsm.State, *fsm.Bot)) {
	r.o.Cluster.View(func(s *fsm.State) {
		if b := s.Bot(r.o.Bot); b != nil {
			f(s, b)
		}
	})
}

// propose repeats a command until it has a result, which this node has applied, or until ctx ends.
func (r *Runner) propose(ctx context.Context, cmd fsm.Command) (res fsm.Result, err error) {
	err = pause.Try(ctx, retryAfter, func() (err error) {
		ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
		defer cancel()
		res, err = r.o.Cluster.Apply(ctx, func(*fsm.State) fsm.Command { return cmd })
		return err
	})
	return res, err
}

// The reasons for which a node ends an exec.
var (
	errAsked     = errors.New("it was interrupted")
	errAbandoned = errors.New("the connection to its user was lost")
	errStopping  = errors.New("its node is stopping")
	errCutOff    = errors.New("its node has lost contact with the cluster")
)
