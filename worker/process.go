package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/worker/link"
)

// process is a running copy.
type process struct {
	s       *Supervisor
	program Program // nil until it is started

	stopping, killed context.Context // end with stop and kill
	stop, kill       context.CancelFunc
	byItself         bool   // its first process has exited with 0
	lastOutput       string // what it printed just before it failed
	lastLines        string // see link.Message
	exitCode         *int   // nil unless the program has run and ended

	mu         sync.Mutex // guards what follows
	pauses     int
	running    bool
	terminated time.Time
}

func (s *Supervisor) newProcess() *process {
	p := &process{s: s}
	p.killed, p.kill = context.WithCancel(context.Background())
	p.stopping, p.stop = context.WithCancel(p.killed)
	return p
}

// run prepares the copy's place, and runs it there. It returns how it has ended. ctx ends with the link.
func (p *process) run(ctx context.Context, url string, order link.Message, log *zap.Logger) (why string) {
	defer func() { log.Info("worker ended", zap.String("why", why)) }()
	at, err := p.s.prepare(p.stopping, order.Release)
	defer func() { at.close(ctx, !p.byItself) }()
	if err = cmp.Or(err, p.stopping.Err()); err == nil {
		p.program, err = p.s.o.System.Launch(&at.Place, url, order.Key)
	}
	if err != nil {
		return fmt.Sprintf("can't start: %v", err)
	}
	log = log.With(zap.Int("pid", p.program.PID()))
	log.Info("worker started", zap.Bool("standby", order.Standby), zap.String("dir", at.Dir))
	p.setRunning(true)
	for _, run := range at.runs {
		run.Started(p)
	}
	return p.wait()
}

// Group implements Processes. It is 0 while none runs.
func (p *process) Group() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.running {
		return 0
	}
	return p.program.PID()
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

// Resume implements Processes.
func (p *process) Resume() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pauses--
	if p.running && p.pauses == 0 {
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

// wait carries out stop and kill, and returns how the copy has ended once none of its processes is left.
func (p *process) wait() string {
	began := time.Now()
	select {
	case <-p.program.Exited():
	case <-p.stopping.Done():
		p.lastLines = p.program.LastLines() // before what it prints as it is stopped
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
	p.exitCode = &exit.Code
	p.byItself = exit.Code == 0
	if exit.LastErrors == "" || p.endedCleanly(began) {
		return exit.Status
	}
	p.lastOutput = exit.Stack
	return exit.Status + ": " + exit.LastErrors
}

// earlyExit is the age below which even the status 0 needs a reason: many bots catch a failed login, and print it.
const earlyExit = time.Minute

// endedCleanly reports whether the copy has exited with 0 when it was asked to, or long after it began.
func (p *process) endedCleanly(began time.Time) bool {
	return p.byItself && (p.stopping.Err() != nil || time.Since(began) >= earlyExit)
}

// terminate signals the processes, and gives them time to end.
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
