package integration

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

const (
	owner     = 54321
	neighbour = 54322
)

// sharedMachine is a machine on which several accounts can run botnode, each in a home of its own.
type sharedMachine struct {
	t       *testing.T
	dir     string
	discord *sim.Server
}

func newSharedMachine(t *testing.T) *sharedMachine {
	if os.Geteuid() != 0 {
		t.Skip("other accounts need root")
	}
	t.Parallel()
	dir, err := os.MkdirTemp("/tmp", "botnode-accounts")
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	must(t, os.Chmod(dir, 0o755))
	binary, err := os.ReadFile(testcluster.Self)
	must(t, err)
	syscall.ForkLock.RLock() // a child that inherits the open file would keep it from being run
	err = os.WriteFile(filepath.Join(dir, "botnode"), binary, 0o755)
	syscall.ForkLock.RUnlock()
	must(t, err)
	m := &sharedMachine{t: t, dir: dir, discord: sim.New(sim.Options{Latency: -1, Token: "a.simulated.token"})}
	must(t, m.discord.Start())
	t.Cleanup(m.discord.Close)
	return m
}

func (m *sharedMachine) command(uid uint32, line string, more ...string) *exec.Cmd {
	home := filepath.Join(m.dir, strconv.Itoa(int(uid)))
	must(m.t, errors.Join(os.MkdirAll(home, 0o700), os.Chown(home, int(uid), int(uid))))
	cmd := exec.CommandContext(m.t.Context(), filepath.Join(m.dir, "botnode"), append(strings.Fields(line), more...)...)
	cmd.Dir = home
	cmd.Env = []string{"PATH=/usr/bin:/bin", "HOME=" + home}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uid, Gid: uid}}
	return cmd
}

// start starts a node, and returns its two addresses.
func (m *sharedMachine) start(uid uint32, id string, flags ...string) (httpAddr, clusterAddr string) {
	httpAddr = testproc.FreeAddr(m.t)
	clusterAddr = testproc.FreeAddr(m.t)
	node := m.command(uid, "start --id "+id+" --data-dir "+id+" --discord-api "+m.discord.APIURL()+
		" --cluster-addr "+clusterAddr+" --http-addr "+httpAddr, flags...)
	node.Env = append(node.Env, "BOTNODE_TOKEN="+m.discord.Token())
	node.Cancel = func() error { return node.Process.Signal(syscall.SIGTERM) }
	node.WaitDelay = wait.Patience
	must(m.t, node.Start())
	m.t.Cleanup(func() { _ = node.Wait() })
	wait.For(m.t, id+" answers", func() error {
		return wait.That(m.get(0, "http://"+httpAddr+"/livez") == http.StatusOK, "not yet")
	})
	return httpAddr, clusterAddr
}

// run runs a command, which has to succeed or to fail, and to say something. It returns the output.
func (m *sharedMachine) run(uid uint32, line string, succeeds bool, says string, env ...string) string {
	m.t.Helper()
	cmd := m.command(uid, line)
	cmd.Env = append(cmd.Env, env...)
	out, err := cmd.CombinedOutput()
	if succeeds != (err == nil) || !strings.Contains(string(out), says) {
		m.t.Errorf("uid %d, botnode %s: %v, and no %q in %s", uid, line, err, says, out)
	}
	return string(out)
}

// withSocketsOf calls open, whose sockets then belong to an account.
func (m *sharedMachine) withSocketsOf(uid int, open func()) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	must(m.t, unix.Setfsuid(uid))
	defer func() { must(m.t, unix.Setfsuid(0)) }()
	open()
}

// get returns the status that an account gets for a URL, or 0.
func (m *sharedMachine) get(uid int, url string) int {
	dial := func(_ context.Context, network, addr string) (c net.Conn, err error) {
		m.withSocketsOf(uid, func() { c, err = net.Dial(network, addr) })
		return c, err
	}
	res, err := (&http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}).Get(url)
	if err != nil {
		return 0
	}
	defer res.Body.Close()
	return res.StatusCode
}

func (m *sharedMachine) awaitReady(httpAddr string) {
	wait.For(m.t, "a leader", func() error {
		return wait.That(m.get(neighbour, "http://"+httpAddr+"/readyz") == http.StatusOK, "not ready")
	})
}

func TestWithoutATokenOnlyTheNodesAccountAndRootGetIn(t *testing.T) {
	m := newSharedMachine(t)
	metrics := testproc.FreeAddr(t)
	addr, clusterAddr := m.start(owner, "joe", "--bootstrap", "--metrics-addr", metrics)
	m.awaitReady(addr)
	at := " --http http://" + addr
	m.run(owner, "status"+at, true, "joe")
	m.run(0, "status"+at, true, "joe")

	const knowsOwner = "BOTNODE_HTTP_ACCOUNT=54321"
	for _, line := range []string{"status", "logs", "events", "kv put k v", "admin-token create x --right admin"} {
		m.run(neighbour, line+at, false, "only the node's own account and root get in")
		m.run(neighbour, line+at, false, "belongs to the account 54322", knowsOwner)
		m.run(neighbour, line+at, false, "--metrics-addr", knowsOwner, "BOTNODE_ADMIN_TOKEN=guessed")
	}
	for url, want := range map[string]int{
		addr + "/livez": 200, addr + "/v1/status": 401, addr + "/v1/snapshot": 401, addr + "/metrics": 401,
		metrics + "/metrics": 200,
	} {
		if got := m.get(neighbour, "http://"+url); got != want {
			t.Errorf("%s: %d, want %d", url, got, want)
		}
	}

	second, _ := m.start(owner, "mike")
	m.run(owner, "join "+clusterAddr+" --http http://"+second, true, "")
	stranger, _ := m.start(neighbour, "robert")
	m.run(neighbour, "join "+clusterAddr+" --http http://"+stranger, false, "--cluster-tls")
	// With --insecure a node leaves out its own check, so this refusal is the cluster's.
	stranger, _ = m.start(neighbour, "jose", "--insecure")
	m.run(neighbour, "join "+clusterAddr+" --http http://"+stranger, false, "belongs to the account 54322")

	words := strings.Fields(m.run(owner, "admin-token create ops --right admin --out token"+at, true, ""))
	token, err := os.ReadFile(filepath.Join(m.dir, "54321", "token"))
	if err != nil {
		t.Fatal(words, err)
	}
	m.run(neighbour, "status"+at, true, "mike", knowsOwner, "BOTNODE_ADMIN_TOKEN="+string(bytes.TrimSpace(token)))
}

func TestNothingIsSentToAnotherAccountsPort(t *testing.T) {
	m := newSharedMachine(t)
	var ln net.Listener
	m.withSocketsOf(neighbour, func() {
		var err error
		ln, err = net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
	})
	heard := make(chan []byte)
	go func() {
		var all []byte
		for {
			c, err := ln.Accept()
			if err != nil {
				heard <- all
				return
			}
			first, _ := io.ReadAll(io.LimitReader(c, 1))
			all = append(all, first...)
			_ = c.Close()
		}
	}()
	for _, uid := range []uint32{owner, 0} {
		m.run(uid, "status --http "+ln.Addr().String(), false, "the account 54322 listens there", "BOTNODE_ADMIN_TOKEN=t")
	}
	addr, _ := m.start(owner, "joe")
	m.run(owner, "join "+ln.Addr().String()+" --http http://"+addr, false, "belongs to the account 54322")
	must(t, ln.Close())
	if got := <-heard; len(got) > 0 {
		t.Errorf("%d connections have sent something", len(got))
	}
}

func TestBundleHasNothingThatAWorkerHasPrinted(t *testing.T) {
	m := newSharedMachine(t)
	const printed = "canary-of-a-message"
	script := filepath.Join(m.dir, "bot")
	must(t, os.WriteFile(script, []byte("echo "+printed+"; echo "+printed+" >&2; exit 1"), 0o644))
	addr, _ := m.start(owner, "joe", "--bootstrap", "--", "sh", script)
	at := " --http http://" + addr
	wait.For(t, "the status quotes the bot", func() error {
		out, _ := m.command(owner, "status --json"+at).Output()
		return wait.That(bytes.Contains(out, []byte(printed)), "%s", out)
	})
	m.run(owner, "debug bundle --seconds 0 bundle.zip"+at, true, "")
	files := unzip(t, filepath.Join(m.dir, "54321", "bundle.zip"))
	for name, text := range files {
		for line := range strings.Lines(string(text)) {
			if strings.Contains(line, printed) {
				t.Errorf("%s: %.300s", name, line)
			}
		}
	}
	if !bytes.Contains(files["joe/log.txt"], []byte("exit status 1")) {
		t.Errorf("the log doesn't say how the bot has ended: %s", files["joe/log.txt"])
	}
}
