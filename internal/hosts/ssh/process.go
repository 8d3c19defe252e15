package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// stderrWait is how long the standard error of an ssh that has ended is still read. The process of a jump host, or of a
// shared connection, may keep it open.
const stderrWait = time.Second

// errSharedLost means that a shared connection has ended before it could forward anything.
var errSharedLost = errors.New("the shared connection was lost")

// process describes one use of the ssh program.
type process struct {
	host Host
	// mayAsk lets ssh ask the user, and trust the host as the user's settings say. Such a login is never shared.
	mayAsk  bool
	options []string
	line    []string  // of lineOf; empty for a forwarding
	stdin   io.Reader // may be nil
	stdout  io.Writer // may be nil
	group   *syscall.SysProcAttr
	// isImpatient keeps the process from waiting for a firewall's limit on logins.
	isImpatient bool
}

// run returns when ssh has ended and all of its output is written. It copies the input and the output by itself:
// package exec would wait for the end of the input, and would cut off after stderrWait what a slow writer hasn't taken.
func (p process) run(ctx context.Context) error {
	if err := p.host.check(); err != nil {
		return fmt.Errorf("invalid host %q: %w", p.host, err)
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	// An ssh that doesn't get through reads nothing, so the next try finds all of the input in this pipe.
	input, toInput, err := os.Pipe()
	if err != nil {
		return err
	}
	defer func() { _ = input.Close() }()
	go p.feed(toInput, fail)
	err = p.tryUntilThrough(ctx, input)
	if ctx.Err() != nil {
		return fmt.Errorf("%s: %w", p.host, context.Cause(ctx))
	}
	return err
}

// tryUntilThrough runs ssh again after those failures to get through that another try can cure.
func (p process) tryUntilThrough(ctx context.Context, input *os.File) error {
	s := serverOf(p.host)
	for lostShared := false; ; {
		through, err := p.try(ctx, s, input)
		limit, isLimited := errors.AsType[*LimitError](err)
		isDenied := errors.Is(err, ErrUnreachable) && strings.Contains(err.Error(), "Permission denied (")
		switch {
		case through:
			return err
		case isLimited && !p.isImpatient:
			if err := limit.Wait(ctx); err != nil {
				return err
			}
		case errors.Is(err, errSharedLost) && !lostShared:
			lostShared = true
		case isDenied && !p.mayAsk && !s.needsUsersConnection(p.host) && hasUsersConnection(ctx, p.host):
			// ssh has come so far, so the host's key is known. The user may have logged in with a second factor.
			s.takeUsersConnection(p.host)
		default:
			return err
		}
	}
}

// try runs ssh once, unless the host has to be left alone. through says that output has come from the host.
func (p process) try(ctx context.Context, s *server, input *os.File) (through bool, err error) {
	socket := socketOf(ctx, p.host)
	release, err := s.takeTurn(ctx)
	if err != nil {
		return false, err
	}
	defer release()
	options := sharingOptions(socket, !p.mayAsk)
	if s.needsUsersConnection(p.host) {
		options = usersConnection
		release()
	} else if isOpen(socket) {
		release()
	} else if err := s.limited(); err != nil {
		return false, err
	}
	if !p.mayAsk {
		options = slices.Concat(strictOptions, options)
	}
	tried := time.Now()
	err = p.execute(ctx, options, input, sync.OnceFunc(func() {
		through = true
		s.noteAnswer()
		release()
	}))
	if !through && errors.Is(err, ErrUnreachable) && strings.Contains(err.Error(), cannotConnect) {
		err = s.noteRefusal(p.host, tried, err)
	}
	return through, err
}

// execute runs ssh, and explains its end. It calls onOutput before it handles any standard output.
func (p process) execute(ctx context.Context, options []string, input *os.File, onOutput func()) error {
	ctx, kill := context.WithCancel(ctx)
	defer kill()
	var complaints tail
	isForwarding := len(p.line) == 0
	stdout := &afterMark{to: cmp.Or(p.stdout, io.Discard), begun: isForwarding}
	stderr := &afterMark{to: &complaints, begun: isForwarding}
	cmd := command(ctx, p.host, slices.Concat(options, p.options), p.line...)
	cmd.Stdin = input
	cmd.Stderr = stderr
	cmd.SysProcAttr = p.group
	output, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return explain(p.host, err, "")
	}
	context.AfterFunc(ctx, func() { _ = output.Close() })
	if _, err := io.Copy(watched{stdout, onOutput}, output); err != nil {
		kill()
		_ = cmd.Wait() // it was killed
		return fmt.Errorf("%s: %w", p.host, err)
	}
	err = cmd.Wait()
	said := complaints.String()
	if !stderr.begun {
		said = stderr.before.String()
	}
	switch code := cmd.ProcessState.ExitCode(); {
	case isForwarding && strings.Contains(said, "from master failed"): // ssh may exit with 0 after that
		return fmt.Errorf("%s: %w: %w", p.host, ErrUnreachable, errSharedLost)
	case !stdout.begun && code >= 0 && code != exitOfSSH:
		return turnedAway(p.host, code, stdout.before.String(), said)
	}
	return explain(p.host, err, said)
}

// watched calls a function before each write.
type watched struct {
	to      io.Writer
	onWrite func()
}

// Write implements io.Writer.
func (w watched) Write(p []byte) (int, error) {
	w.onWrite()
	return w.to.Write(p)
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
