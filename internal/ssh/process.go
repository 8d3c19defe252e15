package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"syscall"
	"time"
)

// stderrWait is how long the standard error of an ssh that has ended is still read. The process of a jump host, or of a
// shared connection, may keep it open.
const stderrWait = time.Second

// process describes one run of the ssh program.
type process struct {
	host    Host
	options []string  // of two values for one option ssh takes the first, so these win over commonOptions
	line    []string  // for the login shell of the host; may be empty
	stdin   io.Reader // may be nil
	stdout  io.Writer // may be nil
	group   *syscall.SysProcAttr
}

// run returns when ssh has ended and all of its output is written. It copies the input and the output by itself:
// package exec would wait for the end of the input, and would cut off after stderrWait what a slow writer hasn't taken.
func (p process) run(ctx context.Context) error {
	if err := p.host.check(); err != nil {
		return fmt.Errorf("invalid host %q: %w", p.host, err)
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var stderr tail
	cmd := exec.CommandContext(ctx, "ssh", slices.Concat(p.options, commonOptions, p.host.arguments(), p.line)...)
	cmd.Stderr = &stderr
	cmd.WaitDelay = stderrWait
	cmd.SysProcAttr = p.group
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return explain(p.host, err, "")
	}
	context.AfterFunc(ctx, func() { _ = stdout.Close() })
	go p.feed(stdin, fail)
	if _, err := io.Copy(cmp.Or(p.stdout, io.Discard), stdout); err != nil {
		fail(err)
	}
	err = cmd.Wait()
	if ctx.Err() != nil {
		return fmt.Errorf("%s: %w", p.host, context.Cause(ctx))
	}
	return explain(p.host, err, stderr.String())
}

// feed copies the input to ssh until either ends. It calls fail if the input can't be read.
func (p process) feed(to io.WriteCloser, fail func(error)) {
	defer func() { _ = to.Close() }()
	if p.stdin == nil {
		return
	}
	buffer := make([]byte, 32<<10)
	for {
		n, readErr := p.stdin.Read(buffer)
		if _, err := to.Write(buffer[:n]); err != nil || errors.Is(readErr, io.EOF) {
			return // if ssh has ended, its exit code says why
		}
		if readErr != nil {
			fail(readErr)
			return
		}
	}
}
