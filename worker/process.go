package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/stack"
	"github.com/botnode/botnode/worker/link"
)

// outputTimeout bounds the wait for the last output of a copy. A process that has left the group may hold it open.
const outputTimeout = time.Second

// process is a running copy.
type process struct {
	s      *Supervisor
	cmd    *exec.Cmd
	pid    int // of the first process
	tree   *tree
	output *output
	temp   string        // a folder that is removed at the end, or ""
	exited chan struct{} // closed when the first process has ended

	stopping, killed context.Context // end with stop and kill
	stop, kill       context.CancelFunc
	byItself         bool   // its first process has exited with 0
	lastOutput       string // what it printed just before it failed
	lastLines        string // see link.Message

	mu         sync.Mutex // guards what follows
	pauses     int
	running    bool
	terminated time.Time
}

func (s *Supervisor) newProcess() *process {
	p := &process{s: s, exited: make(chan struct{})}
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
		err = p.start(&at.Place, url, order.Key)
	}
	if err != nil {
		return fmt.Sprintf("can't start: %v", err)
	}
	log = log.With(zap.Int("pid", p.pid))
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
	return p.pid
}

// Pause implements Processes.
func (p *process) Pause() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pauses++
	if p.running && p.pauses == 1 {
		p.tree.pause()
	}
}

// Resume implements Processes.
func (p *process) Resume() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pauses--
	if p.running && p.pauses == 0 {
		p.tree.resume()
	}
}

func (p *process) setRunning(running bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.running = running
	if running && p.pauses > 0 {
		p.tree.pause()
	}
}

// start starts the processes, which reach their node at url. The caller has to call wait.
func (p *process) start(at *Place, url, key string) error {
	if err := p.s.addons.write(); err != nil {
		return err
	}
	p.cmd = p.s.command(at, url, key)
	return p.launch(at, key)
}

// launch starts cmd. The key is hidden in its output.
func (p *process) launch(at *Place, key string) (err error) {
	s := p.s
	if p.output, err = newOutput(p.cmd, key, s.o.Hide); err != nil {
		return err
	}
	p.output.hideCause = at.Hide
	if p.temp, err = isolatePM2(p.cmd); err != nil {
		return errors.Join(err, p.output.discard())
	}
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // Linux kills the child when the thread ends that has started it
		defer runtime.UnlockOSThread()
		var err error
		p.tree, err = startTree(p.cmd)
		started <- err
		if err == nil {
			_ = p.cmd.Wait() // ProcessState tells the same
			close(p.exited)
		}
	}()
	if err := <-started; err != nil {
		return errors.Join(err, p.output.discard(), os.RemoveAll(p.temp))
	}
	p.pid = p.cmd.Process.Pid
	p.output.read(p.pid, s.o.Output)
	return nil
}

// wait carries out stop and kill, and returns how the copy has ended once none of its processes is left.
func (p *process) wait() string {
	began := time.Now()
	select {
	case <-p.exited:
	case <-p.stopping.Done():
		p.lastLines = p.output.lastLines() // before what it prints as it is stopped
		if p.killed.Err() == nil {
			p.terminate()
		}
	}
	p.setRunning(false)
	p.tree.kill()
	dying, cancel := context.WithTimeout(context.Background(), p.s.o.times.grace)
	defer cancel()
	err := p.awaitExit(dying, p.tree.waitKilled)
	p.output.finish(outputTimeout)
	p.tree.release()
	_ = os.RemoveAll(p.temp) // at worst it stays
	if err != nil {
		return "a process is still running after SIGKILL: it may be blocked on disk I/O"
	}
	p.byItself = p.cmd.ProcessState.ExitCode() == 0
	why := p.cmd.ProcessState.String()
	if last := p.output.lastErrors(); last != "" && endedItself(p.cmd.ProcessState) && !p.endedCleanly(began) {
		why += ": " + last
		p.lastOutput = stack.Trusted(p.output.tail.recent(p.output.hideCause), p.cmd.Dir)
	}
	return why
}

// earlyExit is the age below which even the status 0 needs a reason: many bots catch a failed login, and print it.
const earlyExit = time.Minute

// endedCleanly reports whether the copy has exited with 0 when it was asked to, or long after it began.
func (p *process) endedCleanly(began time.Time) bool {
	return p.cmd.ProcessState.ExitCode() == 0 && (p.stopping.Err() != nil || time.Since(began) >= earlyExit)
}

// terminate signals the processes, and gives them time to end. That holds for all of them: a shell or npm ends at
// once, while the program below it is still closing its files.
func (p *process) terminate() {
	signalled := time.Now()
	p.tree.terminate()
	grace, cancel := context.WithTimeout(p.killed, p.s.o.times.grace)
	defer cancel()
	switch err := p.awaitExit(grace, p.tree.waitTerminated); {
	case err == nil:
		p.mu.Lock()
		defer p.mu.Unlock()
		p.terminated = signalled
	case errors.Is(err, context.DeadlineExceeded):
		p.s.log.Warn(
			"killing the worker, which didn't exit after SIGTERM: make sure that its signal handler exits the process",
			zap.String("code", "worker_killed"), zap.Int("pid", p.pid), zap.Duration("after", p.s.o.times.grace))
	}
}

// Terminated implements Processes.
func (p *process) Terminated() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.terminated
}

// awaitExit waits for the copy's first process, and then for the others.
func (p *process) awaitExit(ctx context.Context, others func(context.Context) error) error {
	select {
	case <-p.exited:
		return others(ctx)
	case <-ctx.Done():
		return ctx.Err()
	}
}
