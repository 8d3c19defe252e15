package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/worker/link"
)

// process is one copy: a single run of the worker's program, from the node's order to start it until none of its
// operating-system processes is left.
type process struct {
	s       *Supervisor
	program Program // nil until the program is started

	stopping context.Context // ends with stop or kill
	stop     context.CancelFunc
	killed   context.Context // ends with kill
	kill     context.CancelFunc

	// These are known when wait has returned.
	exitCode     int    // of the copy's first process; -1 if it has none, as after a signal or a failed start
	exitSignal   int    // that has ended that process, or 0
	lastOutput   string // what the copy printed just before it failed
	lastLines    string // what the copy printed last before it was told to stop
	lackOfMemory string // see Exit
	jobs         int    // is Exit.Jobs

	unreported atomic.Pointer[link.Usage] // the last measurement, until a beat has taken it to the node

	mu         sync.Mutex // guards what follows
	pauses     int        // the calls of Pause that haven't had their Resume
	running    bool
	terminated time.Time // see Processes.Terminated
}

func (s *Supervisor) newProcess() *process {
	p := &process{s: s, exitCode: -1}
	p.killed, p.kill = context.WithCancel(context.Background())
	p.stopping, p.stop = context.WithCancel(p.killed)
	return p
}

// run prepares the folder in which the copy runs, starts the program there, and waits for its end. It returns how the
// copy has ended, in words. ctx ends with the link to the node.
func (p *process) run(ctx context.Context, node *nodeLink, order link.Message) (why string) {
	log := node.log
	if order.Part != nil {
		log = log.With(zap.Ints("shards", order.Part.Shards))
	}
	defer func() { log.Info("worker ended", zap.String("why", why)) }()
	at := &Place{Release: order.Release, Files: order.Files, Part: order.Part, Spreads: order.Spreads}
	run, err := p.s.prepare(p.stopping, at)
	defer func() { run.Close(ctx, p.exitCode != 0) }()
	if order.KeepsOutput {
		add, finish := startRelay(ctx, func(ctx context.Context) (*link.Conn, error) {
			return node.connect(ctx, link.PathOutput, order.Key)
		})
		defer finish()
		at.Output = add
	}
	if err = cmp.Or(err, p.stopping.Err()); err == nil {
		p.program, err = p.s.o.System.Launch(at, node.url, order.Key)
	}
	if err != nil {
		return fmt.Sprintf("can't start: %v", err)
	}
	log = log.With(zap.Int("pid", p.program.PID()))
	log.Info("worker started", zap.Bool("standby", order.Standby), zap.String("dir", at.Dir))
	p.setRunning(true)
	run.Started(p)
	why = p.wait()
	if p.lackOfMemory != "" {
		p.lastOutput = ""
		return p.lackOfMemory
	}
	return why
}

// explainChild returns the reason for the end of one of the copy's processes, if that is a lack of memory.
func (p *process) explainChild() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.running {
		return ""
	}
	return p.program.LackOfMemory()
}

// Group implements Processes. It returns 0 before the program has started, and once it is ending.
func (p *process) Group() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.running {
		return 0
	}
	return p.program.PID()
}

// signalIDs returns the ids by which kill(2) reaches the copy's processes, if they are the operating system's.
func (p *process) signalIDs() []int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.running {
		return nil
	}
	if program, isReal := p.program.(*commandProgram); isReal {
		return program.tree.signalIDs()
	}
	return nil
}

// Pause implements Processes.
func (p *process) Pause() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pauses++
	if p.running && p.pauses == 1 {
		p.program.Pause()
	}
}

// Resume implements Processes. Processes that are to be killed stay paused: the signal may follow a moment later.
func (p *process) Resume() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pauses--
	if p.running && p.pauses == 0 && p.killed.Err() == nil {
		p.program.Resume()
	}
}

func (p *process) setRunning(running bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.running = running
	if running && p.pauses > 0 {
		p.program.Pause()
	}
}

// wait waits until the program exits, or until stop or kill is called. Then it ends the processes that are left, and
// returns how the copy has ended, in words.
func (p *process) wait() string {
	began := time.Now()
	p.measureWhileRunning()
	select {
	case <-p.program.Exited():
	case <-p.stopping.Done():
		p.lastLines = p.program.LastLines() // taken now, before the program prints its reaction to the signal
		if p.killed.Err() == nil {
			p.terminate()
		}
	}
	p.setRunning(false)
	dying, cancel := context.WithTimeout(context.Background(), p.s.o.times.grace)
	defer cancel()
	exit, err := p.program.Kill(dying)
	if err != nil {
		return "a process is still running after SIGKILL: it may be blocked on disk I/O"
	}
	p.exitCode = exit.Code
	p.exitSignal = exit.Signal
	p.lackOfMemory = exit.LackOfMemory
	p.jobs = exit.Jobs
	if exit.LastErrors == "" || p.endedCleanly(began) {
		return exit.Status
	}
	p.lastOutput = exit.Stack
	return exit.Status + ": " + exit.LastErrors
}

// earlyExit is the age below which a copy's last errors are reported even after an exit with status 0. Many bots catch
// a failed login, print the error, and exit normally.
const earlyExit = time.Minute

// endedCleanly reports whether the copy has exited with 0, either because it was told to stop or long after it began.
func (p *process) endedCleanly(began time.Time) bool {
	if p.exitCode != 0 {
		return false
	}
	wasToldToStop := p.stopping.Err() != nil
	return wasToldToStop || time.Since(began) >= earlyExit
}

// terminate sends SIGTERM to the copy's processes, and waits for their end until the grace time is over.
func (p *process) terminate() {
	signalled := time.Now()
	grace, cancel := context.WithTimeout(p.killed, p.s.o.times.grace)
	defer cancel()
	switch err := p.program.Terminate(grace); {
	case err == nil:
		p.mu.Lock()
		defer p.mu.Unlock()
		p.terminated = signalled
	case errors.Is(err, context.DeadlineExceeded):
		p.s.log.Warn(
			"killing the worker, which didn't exit after SIGTERM: make sure that its signal handler exits the process",
			zap.String("code", "worker_killed"), zap.Int("pid", p.program.PID()),
			zap.Duration("after", p.s.o.times.grace))
	}
}

// Terminated implements Processes.
func (p *process) Terminated() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.terminated
}
