package execs

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/botlog"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/worker"
)

const (
	// watchEvery is how often a run looks at the state.
	watchEvery = 50 * time.Millisecond
	// cutOffLimit is how long a `botnode exec` stays paused at a node without contact, before its user is told.
	cutOffLimit = 15 * time.Second
)

// run is one exec at this node, from its start until nobody asks for its output any more.
type run struct {
	r       *Runner
	id      uint64
	command []string
	streams *streams // nil for a migration
	output  *output

	// The end of aborted kills the processes, and ends all waits for the cluster. The end of stopped, which follows
	// from it, sends SIGTERM. Their causes are shown to the user.
	aborted, stopped context.Context
	abort, stop      context.CancelCauseFunc

	lastAsked atomic.Pointer[time.Time]
	processes atomic.Pointer[worker.Processes] // nil until the command has started
	ended     chan struct{}                    // closed when the run has its result
	failure   string                           // for fsm.EndExec; others read it after ended is closed
}

func (r *Runner) newRun(id uint64, command []string, s *streams) *run {
	x := &run{r: r, id: id, command: command, streams: s, ended: make(chan struct{})}
	x.output = newOutput(x.isMigration())
	x.aborted, x.abort = context.WithCancelCause(context.Background())
	x.stopped, x.stop = context.WithCancelCause(x.aborted)
	x.renewLease()
	return x
}

func (x *run) isMigration() bool { return x.streams == nil }

func (x *run) renewLease() { x.lastAsked.Store(new(time.Now())) }

// silence returns the time since the last request about the run.
func (x *run) silence() time.Duration { return time.Since(*x.lastAsked.Load()) }

func (x *run) hasEnded() bool {
	select {
	case <-x.ended:
		return true
	default:
		return false
	}
}

// execute takes the run through all its steps. The state has its exec.
func (x *run) execute() {
	watching, stopWatching := context.WithCancel(x.aborted)
	var watcher sync.WaitGroup
	watcher.Go(func() { x.watch(watching) })

	end, files := x.runCommand()
	if end.Started && len(files) > 0 {
		end.Uncommitted = x.commitFiles()
	}
	if x.isMigration() {
		x.failure = cmp.Or(x.failure, end.Uncommitted)
		x.r.o.Logger.Info("the migration has ended", zap.String("why", cmp.Or(x.failure, "exit status 0")))
	}
	// After an error, Runner.follow goes on trying. The user's writes don't depend on this command.
	_, _ = x.r.propose(x.aborted, &fsm.EndExec{ExecRef: x.r.ref(x.id), Failure: x.failure})

	stopWatching()
	watcher.Wait()
	x.finish(end)
}

// finish frees what the run holds, and gives its readers the result.
func (x *run) finish(end api.ExecEnd) {
	x.abort(nil)
	if x.streams != nil {
		x.streams.close()
	}
	x.output.close(end)
	x.renewLease()
	close(x.ended)
	x.r.wg.Done()
}

// runCommand waits for the exec's turn, and runs its command. files are the paths that were replicated meanwhile.
func (x *run) runCommand() (end api.ExecEnd, files []string) {
	e, err := x.awaitTurn()
	res := worker.ExecResult{Code: 1}
	if err == nil {
		res, err = x.launch(e)
	}
	if err != nil {
		x.failure = "it didn't run: " + err.Error()
		return api.ExecEnd{ExitCode: 1, Why: err.Error()}, nil
	}
	end = api.ExecEnd{Started: res.Started, ExitCode: res.Code}
	if !res.Started {
		end.Why = res.Why
	} else if cause := context.Cause(x.stopped); cause != nil {
		end.Why = cause.Error()
	}
	// A command that was told to end may exit with 0 and leave its work half done.
	if end.Why != "" || res.Code != 0 {
		x.failure = cmp.Or(end.Why, res.Why)
	}
	return end, e.Files
}

// awaitTurn returns the exec's command once the state lets it start.
func (x *run) awaitTurn() (e worker.Exec, err error) {
	self := x.r.o.Cluster.Self()
	err = pause.Poll(x.stopped, watchEvery, func() (mayStart bool) {
		x.r.withBot(func(_ *fsm.State, b *fsm.Bot) {
			record, listed := b.Exec(x.id, self)
			mayStart = listed && !b.ExecWaits(record)
			e = worker.Exec{Command: x.command, Release: record.Release, Files: b.Files.InForce}
		})
		return mayStart
	})
	return e, cmp.Or(context.Cause(x.stopped), err)
}

// launch runs the command with a key for the node, and with the run's streams.
func (x *run) launch(e worker.Exec) (worker.ExecResult, error) {
	var revoke func()
	e.Key, revoke = x.r.o.NewKey(x.stopped, x.r.o.Bot)
	defer revoke()
	e.Begin = x.begin
	e.End = x.stop
	e.Output = func(l worker.Line) {
		x.output.add(l.Stream, []byte(l.Text+"\n"))
		x.r.keep(botlog.Line{Kind: l.Stream, PID: l.PID, Release: e.Release, Text: l.Text})
	}
	e.Started = func(p worker.Processes) { x.processes.Store(&p) }
	if x.streams != nil {
		defer x.streams.connect(x.stopped, &e, x.output)()
	}
	return x.r.o.Run(x.aborted, x.stopped, e)
}

// begin is the last step before the command starts. A migration starts only when the cluster knows that it may have.
func (x *run) begin(ctx context.Context) error {
	if !x.isMigration() {
		return nil
	}
	res, err := x.r.propose(ctx, &fsm.BeginMigration{ExecRef: x.r.ref(x.id)})
	if err == nil && res.Code != fsm.OK {
		return errors.New(res.Msg)
	}
	return err
}

// commitFiles waits until the command's writes are committed. It returns why they may not be, or "".
func (x *run) commitFiles() (why string) {
	err := x.r.o.CommitFiles(x.aborted)
	if err == nil {
		err = pause.Try(x.aborted, retryAfter, func() error { return x.r.o.Cluster.Sync(x.aborted) })
	}
	if err != nil {
		return cmp.Or(context.Cause(x.aborted), err).Error()
	}
	x.r.withBot(func(_ *fsm.State, b *fsm.Bot) {
		if b.Files.Unreplicated != "" {
			why = "the files can't be replicated: " + b.Files.Unreplicated
		}
	})
	return why
}

// watch ends the run when the state or the lack of a user calls for that, until ctx ends. While the node is out of
// contact, the cluster may give the files to another node, so watch pauses the processes as the supervisor does a copy.
func (x *run) watch(ctx context.Context) {
	var paused worker.Processes
	lastFresh := time.Now()
	pause.Every(ctx, watchEvery, func(now time.Time) {
		x.followState()
		if !x.isMigration() && x.silence() > api.ExecLease {
			x.stop(errAbandoned)
		}
		isFresh := x.r.o.Cluster.Fresh()
		if isFresh {
			lastFresh = now
		}
		if !x.isMigration() && now.Sub(lastFresh) > cutOffLimit {
			x.abort(errCutOff)
		}
		if started := x.processes.Load(); !isFresh && paused == nil && started != nil {
			paused = *started
			paused.Pause()
		} else if isFresh && paused != nil && x.mayResume(ctx) {
			paused.Resume()
			paused = nil
		}
	})
}

// mayResume reports whether the state still has the exec. A node that is in contact again may not have applied the
// entry that has dropped the exec, and has let the worker start elsewhere.
func (x *run) mayResume(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	if x.r.o.Cluster.Sync(ctx) != nil {
		return false
	}
	x.followState()
	return x.aborted.Err() == nil
}

// followState ends the run if the state has dropped its exec, or needs the files for something else.
func (x *run) followState() {
	self := x.r.o.Cluster.Self()
	listed := false
	why := ""
	x.r.withBot(func(s *fsm.State, b *fsm.Bot) {
		var record fsm.Exec
		if record, listed = b.Exec(x.id, self); listed {
			why = s.WhyExecEnds(b, record)
		}
	})
	if !listed {
		x.abort(errCutOff)
	} else if why != "" {
		x.stop(errors.New(why))
	}
}
