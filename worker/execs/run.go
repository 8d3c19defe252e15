package execs

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/diagnostics/botlog"
	"github.com/botnode/botnode/worker"
)

// run is one exec at this node, from its start until nobody asks for its output any more.
type run struct {
	r       *Runner
	id      uint64
	command []string
	streams *streams // nil for a migration
	output  *output

	// The end of aborted kills the processes, and ends all waits for the cluster. The end of stopped, which follows
	// from it, sends SIGTERM. Their causes are shown to the user. Only the method end calls stop.
	aborted, stopped context.Context
	abort, stop      context.CancelCauseFunc

	lastAsked atomic.Pointer[time.Time]
	processes atomic.Pointer[worker.Processes] // nil until the command has started
	ended     chan struct{}                    // closed when the run has its result
	failure   string                           // for fsm.EndExec; others read it after ended is closed
	// isPutOff means that the run is a migration that the node has dropped before its command started. That is no
	// failure: the state gives it to a node again. Others read it after ended is closed.
	isPutOff bool

	mu       sync.Mutex // guards isPaused
	isPaused bool       // the processes are paused for lack of contact with the leader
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
	x.isPutOff = x.isMigration() && !end.Started && x.aborted.Err() != nil
	if x.isMigration() {
		x.failure = cmp.Or(x.failure, end.Uncommitted)
		x.r.o.Logger.Info("the migration has ended", zap.String("why", cmp.Or(x.failure, "exit status 0")))
	}
	if !x.isPutOff {
		// After an error, Runner.follow goes on trying. The user's writes don't depend on this command.
		_, _ = x.r.propose(x.aborted, &fsm.EndExec{ExecRef: x.r.ref(x.id), Failure: x.failure})
	}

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
	} else {
		end.EndedJobs = res.Jobs
	}
	if x.isMigration() && end.EndedJobs > 0 {
		const text = "ended what the migration has left in the background: run it without &, nohup or setsid"
		x.output.add(api.ExecStderr, []byte(botlog.OwnPrefix+text+"\n"))
		x.r.keep(botlog.Line{Kind: api.LogDeploy, Release: e.Release, Text: text})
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
	e.BeforeResume = func() { x.check() }
	e.End = x.end
	e.Output = func(l worker.Line) {
		x.output.add(l.Stream, []byte(l.Text+"\n"))
		x.r.keep(botlog.Line{Kind: l.Stream, PID: l.PID, Release: e.Release, Text: l.Text})
	}
	e.Started = func(p worker.Processes) { x.processes.Store(&p) }
	if x.streams != nil {
		defer x.streams.connect(x.aborted, x.stopped, &e, x.output)()
	}
	return x.r.o.Run(x.aborted, x.stopped, e)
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
