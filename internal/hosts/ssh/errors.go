package ssh

import (
	"errors"
	"fmt"
	"os/exec"
	"strings"

	"github.com/botnode/botnode/internal/operator/errs"
)

var (
	// ErrUnreachable means that ssh couldn't log in, or has lost its connection. A script may have run in part.
	ErrUnreachable = errors.New("ssh failed")
	// ErrNoRoot means that a script didn't run, because the login is not root's and sudo refused it.
	ErrNoRoot = errors.New("can't become root")
	// ErrNotForwarded means that Dial has logged in, but hasn't reached the address.
	ErrNotForwarded = errors.New("the port is closed, or sshd forbids forwarding")
)

// HintForwarding is the cure for an sshd that forbids forwarding.
const HintForwarding = "set `AllowTcpForwarding local` in the host's /etc/ssh/sshd_config"

const (
	// exitOfSSH is the exit code with which ssh reports a failure of its own.
	exitOfSSH = 255
	// sudoRefused is the last line of the script asRoot if sudo doesn't work.
	sudoRefused = "botnode-sudo-refused"
	// cannotConnect begins the message of an ssh that hasn't reached sshd. A firewall's refusal may look like a
	// timeout, so the reason that follows doesn't count.
	cannotConnect = "ssh: connect to host "
	// forwardingFailed is all that a shared connection says of a closed port, and of forbidden forwarding.
	forwardingFailed = "forwarding request failed: Session open refused by peer"
	// maxTail is how much of the end of ssh's standard error is kept, in bytes.
	maxTail = 2048
)

// ExitError is the failure of a script.
type ExitError struct {
	Host   Host
	Code   int
	Stderr string // the end of the script's standard error
}

// Error implements error.
func (e *ExitError) Error() string {
	if e.Stderr == "" {
		return fmt.Sprintf("%s: exit code %d", e.Host, e.Code)
	}
	return fmt.Sprintf("%s: %s (exit code %d)", e.Host, e.Stderr, e.Code)
}

// cures has hints for the messages of ssh. The first message that matches counts.
var cures = []struct{ message, hint string }{
	{"HOST IDENTIFICATION HAS CHANGED", "the host's key has changed. If you have reinstalled the machine, " +
		"remove the old key with `ssh-keygen -R HOST`, and log in once with ssh to accept the new one"},
	{"Host key verification failed", "log in once with ssh to accept the host's key, " +
		"or add the key to ~/.ssh/known_hosts"},
	{"Permission denied", "ssh has to log in without asking for a password: " +
		"install your key with `ssh-copy-id`, and unlock it with `ssh-add`"},
	{"administratively prohibited", HintForwarding},
	{"Connection refused", "check that sshd runs there; a firewall that limits logins, as `ufw limit` does, " +
		"lets you in again after 30 s without a try"},
}

// explain turns the result of the ssh program into an error of this package.
func explain(h Host, err error, stderr string) error {
	if err == nil || errors.Is(err, exec.ErrWaitDelay) {
		return nil
	}
	if errors.Is(err, exec.ErrNotFound) {
		return errs.WithHint(fmt.Errorf("%s: %w: %w", h, ErrUnreachable, err), "install OpenSSH's client")
	}
	exit, ok := errors.AsType[*exec.ExitError](err)
	if !ok {
		return fmt.Errorf("%s: %w", h, err)
	}
	if said, refused := strings.CutSuffix(stderr, sudoRefused); refused {
		return errs.WithHint(fmt.Errorf("%s: %w: %s", h, ErrNoRoot, lastLines(said)),
			"log in as root, or let the user run sudo without a password: "+
				"put `USER ALL=(ALL) NOPASSWD: ALL` into a file in /etc/sudoers.d")
	}
	if exit.Exited() && exit.ExitCode() != exitOfSSH {
		return &ExitError{Host: h, Code: exit.ExitCode(), Stderr: stderr}
	}
	if strings.Contains(stderr, forwardingFailed) {
		return fmt.Errorf("%s: %w: %w", h, ErrUnreachable, ErrNotForwarded)
	}
	if stderr == "" {
		return fmt.Errorf("%s: %w: %w", h, ErrUnreachable, err)
	}
	err = fmt.Errorf("%s: %w: %s", h, ErrUnreachable, lastLines(stderr))
	for _, cure := range cures {
		if strings.Contains(stderr, cure.message) {
			return errs.WithHint(err, cure.hint)
		}
	}
	return err
}

// lastLines joins the last two lines of a text, where ssh and sudo say what has gone wrong.
func lastLines(text string) string {
	lines := strings.FieldsFunc(text, func(r rune) bool { return r == '\n' || r == '\r' })
	return strings.Join(lines[max(0, len(lines)-2):], "; ")
}

// tail keeps the last maxTail bytes that are written to it.
type tail struct{ text []byte }

// Write implements io.Writer.
func (t *tail) Write(p []byte) (int, error) {
	t.text = append(t.text, p...)
	t.cut()
	return len(p), nil
}

func (t *tail) cut() { t.text = t.text[max(0, len(t.text)-maxTail):] }

// String returns the bytes that were kept, without white space around them.
func (t *tail) String() string { return strings.TrimSpace(string(t.text)) }
