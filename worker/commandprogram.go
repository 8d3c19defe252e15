package worker

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/botnode/botnode/internal/diagnostics/stack"
)

const (
	// outputTimeout bounds the wait for a program's last output after its end. A process that has left the program's
	// process group may hold the pipes open for ever.
	outputTimeout = time.Second
	// slowOutputTimeout bounds the further wait while a busy machine or a slow terminal is still taking that output.
	slowOutputTimeout = 4 * time.Second
)

// commandProgram is the Program of the real operating system: the process of a command, and all processes that descend
// from it.
type commandProgram struct {
	cmd    *exec.Cmd
	tree   *tree
	output *output
	memory *memoryWatch
	temp   string        // a temporary folder for pm2, which Kill removes; or ""
	exited chan struct{} // closed when the first process has ended
	jobs   int           // is Exit.Jobs, once exited is closed
}

// launchCommand starts cmd, and begins to read its output. key is the secret with which the program authenticates at
// its node, and is hidden in that output. Of the options, only Output and Hide are read.
func launchCommand(cmd *exec.Cmd, o *Options, at *Place, key string) (_ Program, err error) {
	p := &commandProgram{cmd: cmd, memory: newMemoryWatch(ownOOMKillsFile()), exited: make(chan struct{})}
	if p.output, err = newOutput(cmd, key, o.Hide); err != nil {
		return nil, err
	}
	p.output.hideCause = at.Hide
	p.output.everyLine = at.Output
	if p.temp, err = isolatePM2(cmd); err != nil {
		return nil, errors.Join(err, p.output.discard())
	}
	leader, err := addTerminalLeader(cmd)
	if err != nil {
		return nil, errors.Join(err, p.output.discard(), os.RemoveAll(p.temp))
	}
	started := make(chan error)
	go func() {
		// Linux kills the child when the thread that has started it ends. So this goroutine keeps its thread until the
		// child has exited.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		var err error
		p.tree, err = startTree(cmd)
		started <- err
		if err == nil {
			p.wait(leader, at.IsExec)
		}
	}()
	if err := <-started; err != nil {
		leader.close()
		if fault := scriptFault(cmd); fault != "" {
			err = errors.New(fault)
		}
		return nil, errors.Join(err, p.output.discard(), os.RemoveAll(p.temp))
	}
	go p.memory.run(p.exited)
	p.output.read(p.PID(), func(l Line) {
		p.memory.noteLine(l)
		o.Output(l)
	})
	return p, nil
}

// wait waits for the first process, and counts the jobs of an exec. leader may be nil.
func (p *commandProgram) wait(leader *terminalLeader, isExec bool) {
	defer close(p.exited)
	if leader != nil {
		leader.awaitCommand()
		p.jobs = p.countJobs()
		leader.close()
	}
	_ = p.cmd.Wait() // Kill reads the result from ProcessState
	if isExec && leader == nil {
		p.jobs = p.countJobs()
	}
}

func (p *commandProgram) PID() int                { return p.cmd.Process.Pid }
func (p *commandProgram) Exited() <-chan struct{} { return p.exited }
func (p *commandProgram) Pause()                  { p.tree.pause() }
func (p *commandProgram) Resume()                 { p.tree.resume() }
func (p *commandProgram) LastLines() string       { return p.output.lastLines() }

func (p *commandProgram) Consumption() Consumption { return p.tree.consumption() }

func (p *commandProgram) LackOfMemory() string { return p.memory.explain(true) }

// Terminate sends SIGTERM, and waits for all processes, not only for the first: a shell or npm ends at once, while the
// program below it is still closing its files.
func (p *commandProgram) Terminate(ctx context.Context) error {
	p.tree.terminate()
	return p.awaitExit(ctx, p.tree.waitTerminated)
}

// Kill kills the processes that are left, frees the pipes and the temporary folder, and returns how the first process
// has ended.
func (p *commandProgram) Kill(ctx context.Context) (Exit, error) {
	p.tree.kill()
	err := p.awaitExit(ctx, p.tree.waitKilled)
	p.output.finish(outputTimeout, slowOutputTimeout)
	p.tree.release()
	_ = os.RemoveAll(p.temp) // at worst the folder stays
	if err != nil {
		return Exit{}, err
	}
	state := p.cmd.ProcessState
	exit := Exit{Code: state.ExitCode(), Status: state.String(), Jobs: p.jobs}
	if status, ok := state.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		exit.Signal = int(status.Signal())
	}
	signal := exit.endingSignal()
	if exit.Code != 0 {
		// A launcher that outlives its killed program is ended with SIGTERM.
		exit.LackOfMemory = p.memory.explain(signal == syscall.SIGKILL || signal == syscall.SIGTERM)
	}
	if exit.Code > 0 && signal == syscall.SIGKILL {
		exit.LastErrors = signal.String()
	}
	// No printed error explains a signal, unless the program has aborted by itself, as after a failed assertion.
	hasEndedItself := signal == 0 || signal == syscall.SIGABRT && exit.LackOfMemory == ""
	if last := p.output.lastErrors(); last != "" && hasEndedItself {
		exit.LastErrors = last
		exit.Stack = stack.Trusted(p.output.tail.recent(p.output.hideCause), p.cmd.Dir)
	}
	if exit.Code > 0 {
		if fault := scriptFault(p.cmd); fault != "" {
			exit.LastErrors = strings.TrimSuffix(fault+" | "+exit.LastErrors, " | ")
		}
	}
	return exit, nil
}

// awaitExit waits for the first process, and then for the others.
func (p *commandProgram) awaitExit(ctx context.Context, others func(context.Context) error) error {
	select {
	case <-p.exited:
		return others(ctx)
	case <-ctx.Done():
		return ctx.Err()
	}
}
