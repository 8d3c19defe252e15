package worker

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"runtime"
	"time"

	"go.uber.org/zap"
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
}

// startProcess starts a copy that reaches its node at url. The caller has to call its wait.
func (s *Supervisor) startProcess(url, key string) (*process, error) {
	if err := s.addons.write(); err != nil {
		return nil, err
	}
	cmd, err := s.command(url, key)
	if err != nil {
		return nil, err
	}
	p := &process{s: s, cmd: cmd, exited: make(chan struct{})}
	if p.output, err = newOutput(p.cmd, key, s.o.Hide); err != nil {
		return nil, err
	}
	if p.temp, err = isolatePM2(cmd); err != nil {
		return nil, errors.Join(err, p.output.discard())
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
		return nil, errors.Join(err, p.output.discard(), os.RemoveAll(p.temp))
	}
	p.pid = p.cmd.Process.Pid
	p.stopping, p.stop = context.WithCancel(context.Background())
	p.killed, p.kill = context.WithCancel(context.Background())
	p.output.read(p.pid, s.o.Output)
	return p, nil
}

// wait carries out stop and kill, and returns how the copy has ended once none of its processes is left.
func (p *process) wait() string {
	select {
	case <-p.exited:
	case <-p.killed.Done():
	case <-p.stopping.Done():
		p.terminate()
	}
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
	why := p.cmd.ProcessState.String()
	if last := p.output.lastErrors(); last != "" && endedItself(p.cmd.ProcessState) {
		why += ": " + last
	}
	return why
}

// terminate signals the processes, and gives them time to end. That holds for all of them: a shell or npm ends at
// once, while the program below it is still closing its files.
func (p *process) terminate() {
	p.tree.terminate()
	grace, cancel := context.WithTimeout(p.killed, p.s.o.times.grace)
	defer cancel()
	if errors.Is(p.awaitExit(grace, p.tree.waitTerminated), context.DeadlineExceeded) {
		p.s.log.Warn(
			"killing the worker, which didn't exit after SIGTERM: make sure that its signal handler exits the process",
			zap.String("code", "worker_killed"), zap.Int("pid", p.pid), zap.Duration("after", p.s.o.times.grace))
	}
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
