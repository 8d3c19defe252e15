//go:build linux

package project

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/hosts/instance"
	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/hosts/tunnel"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/sshlab"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// loginLab is a lab whose laptop's ssh this process runs. What package ssh knows of a host outlasts a test, so each
// test has an alias of its own for the server a.
type loginLab struct {
	*sshlab.Lab
	t    *testing.T
	a    *sshlab.Machine
	host ssh.Host
}

func newLoginLab(t *testing.T, servers int) *loginLab {
	l := &loginLab{Lab: sshlab.New(t, sshlab.Options{Servers: servers}), t: t}
	useLaptopsSSH(t, l.Lab)
	l.a = l.Servers[0]
	l.host = ssh.Host{User: "root", Name: fmt.Sprint("a-", time.Now().UnixNano())}
	l.configure("")
	for _, m := range l.Servers {
		ln, err := m.Listen("tcp", tunnel.Address)
		must(t, err)
		node := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, m.Name)
		})}
		go func() { _ = node.Serve(ln) }()
		t.Cleanup(func() { _ = node.Close() })
	}
	return l
}

// configure writes the user's settings for the server a.
func (l *loginLab) configure(settings string) {
	text := "Host a-*\nHostName a\n" + settings
	must(l.t, os.WriteFile(filepath.Join(l.Home, ".ssh", "config"), []byte(text), 0o600))
}

func (l *loginLab) on(m *sshlab.Machine, script string) string {
	l.t.Helper()
	out, err := m.Shell(l.t.Context(), script)
	must(l.t, err)
	return strings.TrimSpace(out)
}

// reconfigure restarts the server a with a further setting of sshd.
func (l *loginLab) reconfigure(setting string) {
	l.on(l.a, "echo '"+setting+"' >>/etc/ssh/sshd_config")
	l.a.Kill()
	must(l.t, l.a.Boot())
}

func (l *loginLab) wantLogins(want int) {
	l.t.Helper()
	if got := l.on(l.a, "grep -c Accepted /var/log/sshd.log"); got != fmt.Sprint(want) {
		l.t.Errorf("%s logins, want %d", got, want)
	}
}

func (l *loginLab) run(script string) (string, error) {
	var out strings.Builder
	err := ssh.Run(l.t.Context(), l.host, ssh.Script{Text: script, Stdin: strings.NewReader("input"), Stdout: &out})
	return out.String(), err
}

func (l *loginLab) echoes() {
	l.t.Helper()
	if out, err := l.run("cat"); out != "input" || err != nil {
		l.t.Errorf("got %q, %v", out, err)
	}
}

// ask makes a request through a new tunnel, and returns the name of the server that has answered.
func (l *loginLab) ask(hosts ...ssh.Host) (string, error) {
	var nodes []tunnel.Node
	for _, h := range hosts {
		nodes = append(nodes, tunnel.Node{Host: h})
	}
	through := tunnel.New(nodes...)
	defer through.Close()
	req, _ := http.NewRequestWithContext(l.t.Context(), http.MethodPost, tunnel.URL, nil)
	res, err := through.RoundTrip(req)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	name, err := io.ReadAll(res.Body)
	return string(name), err
}

func (l *loginLab) reaches(want string, hosts ...ssh.Host) {
	l.t.Helper()
	if got, err := l.ask(hosts...); got != want || err != nil {
		l.t.Errorf("got %q, %v, want %q", got, err, want)
	}
}

func TestOneLoginServesScriptsAndTunnels(t *testing.T) {
	l := newLoginLab(t, 1)
	l.configure("ControlMaster auto\nControlPersist 1h\nControlPath /nonexistent/%C\n")
	var all sync.WaitGroup
	for range 4 {
		all.Go(l.echoes)
		all.Go(func() { l.reaches("a", l.host) })
	}
	all.Wait()
	must(t, ssh.Greet(t.Context(), l.host))
	_, err := ssh.Dial(t.Context(), l.host, "127.0.0.1:1").Read(make([]byte, 1))
	if !errors.Is(err, ssh.ErrNotForwarded) {
		t.Errorf("a closed port: %v", err)
	}
	l.wantLogins(1)

	l.reconfigure("MaxSessions 1")
	input, release := io.Pipe()
	output, w := io.Pipe()
	all.Go(func() { _ = ssh.Run(t.Context(), l.host, ssh.Script{Text: "echo; cat", Stdin: input, Stdout: w}) })
	_, err = bufio.NewReader(output).ReadString('\n')
	must(t, err)
	l.echoes()
	must(t, release.Close())
	all.Wait()
	l.wantLogins(3)
}

func TestOnlyALoginWithAKnownKeyIsShared(t *testing.T) {
	l := newLoginLab(t, 1)
	dir, err := os.MkdirTemp("/tmp", "")
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	own := "ControlMaster auto\nControlPersist 20\nControlPath " + dir + "/own\n"
	l.configure(own + "StrictHostKeyChecking no\nUserKnownHostsFile /dev/null\n")
	must(t, ssh.Greet(t.Context(), l.host))
	l.on(l.Laptop, "ssh "+l.host.String()+" true")
	if out, err := l.run("cat"); out != "" || !strings.Contains(errs.Hint(err), "known_hosts") {
		t.Errorf("with an unknown key: %q, %v", out, err)
	}

	// A login that only the user can make, as with a second factor.
	l.configure(own + "PubkeyAuthentication no\n")
	l.echoes()
	l.reaches("a", l.host)
	l.wantLogins(2)
}

func TestASharedConnectionToALostHost(t *testing.T) {
	l := newLoginLab(t, 2)
	b := ssh.Host{User: "root", Name: "b"}
	for _, lose := range []func(){l.a.PowerOff, l.a.Kill} {
		l.reaches("a", l.host) // the second time, through a connection that the server no longer knows
		lose()
		begun := time.Now()
		l.reaches("b", l.host, b)
		if took := time.Since(begun); took > 8*time.Second {
			t.Errorf("the next host has answered after %s", took)
		}
		must(t, l.a.Boot())
	}
}

func TestASharedConnectionEndsByItself(t *testing.T) {
	if testing.Short() {
		t.Skip("long form")
	}
	l := newLoginLab(t, 1)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	conn := ssh.Dial(ctx, l.host, tunnel.Address)
	l.echoes()
	must(t, conn.Close())
	must(t, wait.Try(time.Minute, func() error {
		open := l.on(l.a, `grep -c ':0016 [0-9A-F:]* 01' /proc/net/tcp || true`)
		return wait.That(open == "0", "%s connections are left", open)
	}))
}

func TestWhatALoginPrints(t *testing.T) {
	l := newLoginLab(t, 1)
	l.on(l.a, `sed -i '/^root:/s|/bin/sh|/bin/bash|' /etc/passwd`)
	for _, bashrc := range []string{"echo hello", "printf hello", "echo hello >&2", "printf hello >&2", "seq 99999"} {
		must(t, os.WriteFile(l.a.Path("/root/.bashrc"), []byte(bashrc+"; touch /root/ran\n"), 0o600))
		out, err := l.run("cat; echo full >&2; exit 7")
		if exit, ok := errors.AsType[*ssh.ExitError](err); out != "input" || !ok || exit.Stderr != "full" {
			t.Errorf("%s: got %.40q, %v", bashrc, out, err)
		}
		l.on(l.a, "rm /root/ran")
	}

	const words = `Please login as the user "ubuntu" rather than the user "root".`
	must(t, os.WriteFile(l.a.Path("/root/.bashrc"), nil, 0o600))
	must(t, os.WriteFile(l.a.Path("/root/forced"), []byte("echo '"+words+"'; echo; exit 142\n"), 0o600))
	l.on(l.a, `sed -i 's|^|no-port-forwarding,command="sh /root/forced" |' /etc/ssh/authorized_keys`)
	l.reconfigure("")
	_, runErr := l.run("true")
	for _, err := range []error{ssh.Greet(t.Context(), l.host), runErr} {
		if !strings.HasSuffix(fmt.Sprint(err), words) || errs.Hint(err) != "name the host as ubuntu@"+l.host.Name {
			t.Errorf("a forced command: %v, with the hint %q", err, errs.Hint(err))
		}
	}
}

func TestNoRequestGoesToAnotherAccountAtTheNodesPort(t *testing.T) {
	l := newLoginLab(t, 1)
	l.on(l.a, "useradd --system botnode-2; useradd --uid 54321 neighbour")
	second, err := instance.Parse("2")
	must(t, err)
	for account, wantErr := range map[string]string{"botnode-2": "", "neighbour": "the account with the uid 54321 listens"} {
		uid, err := strconv.Atoi(l.on(l.a, "id -u "+account))
		must(t, err)
		ln, err := l.a.Listen("tcp", second.AdminAddr())
		must(t, err)
		node := &http.Server{
			Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				if wantErr != "" && r.URL.Path != "/readyz" {
					t.Errorf("%s has got a request", account)
				}
			}),
			ConnContext: func(ctx context.Context, c net.Conn) context.Context {
				socket, _ := c.(*net.TCPConn).SyscallConn()
				_ = socket.Control(func(fd uintptr) { _ = syscall.Fchown(int(fd), uid, uid) })
				return ctx
			},
		}
		go func() { _ = node.Serve(ln) }()
		through := tunnel.New(tunnel.Node{Host: l.host, Instance: second})
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, tunnel.URL, nil)
		res, err := through.RoundTrip(req)
		if err == nil {
			_ = res.Body.Close()
		}
		if (err == nil) != (wantErr == "") || !strings.Contains(fmt.Sprint(err), wantErr) {
			t.Errorf("%s: %v", account, err)
		}
		through.Close()
		must(t, node.Close())
	}
}
