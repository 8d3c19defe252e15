//go:build linux

package project

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/sshlab"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// useLaptopsSSH makes this process run the ssh of a lab's laptop.
func useLaptopsSSH(t *testing.T, l *sshlab.Lab) {
	o := l.Laptop.Command(testproc.Options{Path: "/usr/bin/ssh"})
	dir := t.TempDir()
	script := "#!/bin/sh\nexec " + o.Path + " '" + strings.Join(o.Args, "' '") + `' "$@"` + "\n"
	must(t, os.WriteFile(filepath.Join(dir, "ssh"), []byte(script), 0o700))
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
}

// sshConfig has an alias that goes through a jump host, and settings for a terminal that a script must not get.
const sshConfig = `Host behind
	HostName b
	User admin
	ProxyJump guest@a
	RequestTTY force
	RemoteCommand tmux
Host careless
	HostName a
	User root
	StrictHostKeyChecking no
	UserKnownHostsFile /dev/null
`

func TestScriptsThroughSSH(t *testing.T) {
	l := sshlab.New(t, sshlab.Options{Servers: 2})
	useLaptopsSSH(t, l)
	must(t, os.WriteFile(filepath.Join(l.Home, ".ssh", "config"), []byte(sshConfig), 0o600))
	run := func(host string, s ssh.Script) (string, error) {
		h, err := ssh.ParseHost(host)
		must(t, err)
		var out strings.Builder
		s.Stdout = &out
		err = ssh.Run(t.Context(), h, s)
		return out.String(), err
	}

	args := []string{"", "-n", "two words", `it's "$HOME" $(id) ` + "`id`", `\'\\`, "a\nb", "*", "; id"}
	for host, machine := range map[string]string{"root@a": "a", "behind": "b"} {
		got, err := run(host, ssh.Script{
			Text: `echo "$(id -un)@$(uname -n)"; printf '%s|' "$@"; cat`,
			Args: args, Root: true, Stdin: strings.NewReader("secret\r\n\x00\n~."),
		})
		if want := "root@" + machine + "\n" + strings.Join(args, "|") + "|secret\r\n\x00\n~."; got != want || err != nil {
			t.Errorf("%s: got %q, %v, want %q", host, got, err, want)
		}
	}

	_, err := run("guest@a", ssh.Script{Text: "echo no room for $(id -un) >&2; exit 7"})
	if exit, ok := errors.AsType[*ssh.ExitError](err); !ok || exit.Code != 7 || exit.Stderr != "no room for guest" {
		t.Errorf("a script that fails: %v", err)
	}

	broken := io.MultiReader(strings.NewReader("half"), iotest.ErrReader(io.ErrNoProgress))
	if _, err := run("root@a", ssh.Script{Text: "cat", Stdin: broken}); !errors.Is(err, io.ErrNoProgress) {
		t.Errorf("input that can't be read: %v", err)
	}

	for _, c := range []struct {
		host string
		is   error
		hint string
	}{
		{"guest@a", ssh.ErrNoRoot, "NOPASSWD"},
		{"unknown@a", ssh.ErrUnreachable, "ssh-copy-id"},
		{"careless", ssh.ErrUnreachable, "known_hosts"},
	} {
		endless, writer := io.Pipe() // a failure must not wait for the input's end
		out, err := run(c.host, ssh.Script{Text: "echo ran", Root: true, Stdin: endless})
		_ = writer.Close()
		if out != "" || !errors.Is(err, c.is) || !strings.Contains(errs.Hint(err), c.hint) {
			t.Errorf("%s: got %q, %v, with the hint %q", c.host, out, err, errs.Hint(err))
		}
	}
}
