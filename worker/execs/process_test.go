//go:build unix

package execs_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/worker"
)

// The exit codes after SIGTERM and SIGKILL.
const (
	terminated = 143
	killed     = 137
)

// missingProgram is a command that can't be started.
const missingProgram = "missing"

// process stands for the processes of a command. The test prints for it, and says when it exits.
type process struct {
	worker.Exec // with descriptors of its own, if the bed has streams
	bed         *bed
	exitCode    chan int
	// ignoresSIGTERM leaves it to the test how the process ends after that signal.
	ignoresSIGTERM atomic.Bool
}

// launch keeps the contract of worker.Supervisor.Exec.
func (b *bed) launch(kill, stop context.Context, e worker.Exec) (worker.ExecResult, error) {
	if err := e.Begin(stop); err != nil || stop.Err() != nil {
		return worker.ExecResult{}, cmp.Or(context.Cause(stop), err)
	}
	if e.Command[0] == missingProgram {
		return worker.ExecResult{Code: 127, Why: "it isn't installed"}, nil
	}
	p := &process{Exec: e, bed: b, exitCode: make(chan int, 1)}
	if b.hasStreams {
		for _, stream := range []**os.File{&p.Stdin, &p.Stdout, &p.Stderr} {
			*stream = b.inherit(*stream)
			defer (*stream).Close()
		}
	}
	b.note("start")
	e.Started(p)
	b.launched <- p
	code := p.wait(kill, stop)
	return worker.ExecResult{Started: true, Code: code, Why: fmt.Sprint("exit status ", code)}, nil
}

// inherit duplicates a descriptor, as the start of a process does. File.Fd would make the file's reads block.
func (b *bed) inherit(f *os.File) (own *os.File) {
	conn, err := f.SyscallConn()
	var dupErr error
	if err == nil {
		err = conn.Control(func(fd uintptr) {
			var duplicate int
			duplicate, dupErr = syscall.Dup(int(fd))
			own = os.NewFile(uintptr(duplicate), f.Name())
		})
	}
	if err = errors.Join(err, dupErr); err != nil {
		b.Error(err)
	}
	return own
}

func (p *process) wait(kill, stop context.Context) int {
	select {
	case code := <-p.exitCode:
		return code
	case <-stop.Done():
	}
	if kill.Err() == nil {
		p.bed.note("SIGTERM")
		if !p.ignoresSIGTERM.Load() {
			return terminated
		}
	}
	select {
	case code := <-p.exitCode:
		return code
	case <-kill.Done():
		p.bed.note("SIGKILL")
		return killed
	}
}

// Pause implements worker.Processes, as do Resume, Group and Terminated.
func (p *process) Pause()              { p.bed.note("pause") }
func (p *process) Resume()             { p.bed.note("resume") }
func (*process) Group() int            { return 0 }
func (*process) Terminated() time.Time { return time.Time{} }

func (p *process) exit(code int) { p.exitCode <- code }

func (p *process) print(to *os.File, text string) {
	p.bed.Helper()
	_, err := to.WriteString(text)
	p.bed.check(err)
}

// process waits for the next command to start.
func (b *bed) process() *process {
	b.Helper()
	wait.Until(b, "the start of a command", func() bool { return len(b.launched) > 0 })
	return <-b.launched
}
