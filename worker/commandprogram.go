package worker

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"runtime"
	"time"

	"github.com/botnode/botnode/internal/stack"
)

// outputTimeout bounds the wait for the last output of a copy. A process that has left the group may hold it open.
const outputTimeout = time.Second

// commandProgram is a Program that consists of a command's process, and of those that it starts.
type commandProgram struct {
	cmd    *exec.Cmd
	tree   *tree
	output *output
	temp   string        // a folder that is removed at the end, or ""
	exited chan struct{} // closed when the first process has ended
}

// launchCommand starts cmd. The key is hidden in its output. Of the options, Output and Hide are read.
func launchCommand(cmd *exec.Cmd, o *Options, at *Place, key string) (_ Program, err error) {
	p := &commandProgram{cmd: cmd, exited: make(chan struct{})}
	if p.output, err = newOutput(cmd, key, o.Hide); err != nil {
		return nil, err
	}
	p.output.hideCause = at.Hide
	if p.temp, err = isolatePM2(cmd); err != nil {
		return nil, errors.Join(err, p.output.discard())
	}
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // Linux kills the child when the thread ends that has started it
		defer runtime.UnlockOSThread()
		var err error
		p.tree, err = startTree(cmd)
		started <- err
		if err == nil {
			_ = cmd.Wait() // ProcessState tells the same
			close(p.exited)
		}
	}()
	if err := <-started; err != nil {
		return nil, errors.Join(err, p.output.discard(), os.RemoveAll(p.temp))
	}
	p.output.read(p.PID(), o.Output)
	return p, nil
}

func (p *commandProgram) PID() int                { return p.cmd.Process.Pid }
func (p *commandProgram) Exited() <-chan struct{} { return p.exited }
func (p *commandProgram) Pause()                  { p.tree.pause() }
func (p *commandProgram) Resume()                 { p.tree.resume() }
func (p *commandProgram) LastLines() string       { return p.output.lastLines() }

// Terminate waits for all processes: a shell or npm ends at once, while the program below it is still closing its
// files.
func (p *commandProgram) Terminate(ctx context.Context) error {
	p.tree.terminate()
	return p.awaitExit(ctx, p.tree.waitTerminated)
}

func (p *commandProgram) Kill(ctx context.Context) (Exit, error) {
	p.tree.kill()
	err := p.awaitExit(ctx, p.tree.waitKilled)
	p.output.finish(outputTimeout)
	p.tree.release()
	_ = os.RemoveAll(p.temp) // at worst it stays
	if err != nil {
		return Exit{}, err
	}
	state := p.cmd.ProcessState
	exit := Exit{Code: state.ExitCode(), Status: state.String()}
	if last := p.output.lastErrors(); last != "" && endedItself(state) {
		exit.LastErrors = last
		exit.Stack = stack.Trusted(p.output.tail.recent(p.output.hideCause), p.cmd.Dir)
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
