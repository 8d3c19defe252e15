package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// output is a writer for several goroutines.
type output struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (o *output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.buf.Write(b)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.buf.String()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// withToken is the least environment that a node starts in.
var withToken = map[string]string{"DISCORD_TOKEN": secret}

// launched is a command line that runs on real sockets and the wall clock, as workers and certificates need it.
type launched struct {
	t       *testing.T
	log     *output
	http    string
	cluster string
	signals chan os.Signal
	ended   chan struct{}
	code    int // set before ended is closed
}

// launch runs a command line until a signal or the test's end, with an environment that a worker can inherit.
func launch(t *testing.T, vars map[string]string, args ...string) *launched {
	p := &launched{t: t, log: &output{}, signals: make(chan os.Signal, 2), ended: make(chan struct{})}
	environ := []string{"PATH=" + os.Getenv("PATH")}
	for name, value := range vars {
		environ = append(environ, name+"="+value)
	}
	a := newApp(Options{
		Version: "v1", Args: args, Stderr: p.log, LookupEnv: env(vars), Environ: func() []string { return environ },
	})
	a.start.Signals = func() (<-chan os.Signal, func()) { return p.signals, func() {} }
	go func() {
		defer close(p.ended)
		p.code = a.exit(a.root.ExecuteContextC(t.Context()))
	}()
	t.Cleanup(func() { <-p.ended })
	return p
}

// simulated starts a Discord that lives as long as the test.
func simulated(t *testing.T) *sim.Server {
	s := sim.New(sim.Options{Latency: -1, Token: secret})
	must(t, s.Start())
	t.Cleanup(s.Close)
	return s
}

// startNode launches a node, and waits until it serves.
func startNode(t *testing.T, vars map[string]string, discord *sim.Server, id string, args ...string) *launched {
	t.Helper()
	p := launch(t, vars, append([]string{
		"start", "--id", id, "--data-dir", filepath.Join(simtest.Dir(t), "my data"), "--discord-api", discord.APIURL(),
		"--cluster-addr", testproc.FreeAddr(t), "--http-addr", "127.0.0.1:0",
	}, args...)...)
	p.http, p.cluster = "http://"+p.serves("http"), p.serves("cluster")
	return p
}

// logs waits until the log matches, and returns the submatches.
func (p *launched) logs(pattern string) (match []string) {
	p.t.Helper()
	re := regexp.MustCompile(pattern)
	wait.For(p.t, pattern, func() error {
		match = re.FindStringSubmatch(p.log.String())
		return wait.That(match != nil, "%s", p.log)
	})
	return match
}

// serves returns a field of the line that a node logs when it serves.
func (p *launched) serves(field string) string {
	p.t.Helper()
	return p.logs(`"msg":"serving".*"` + field + `":"([^"]+)"`)[1]
}

// ask runs a command against a URL, with an environment.
func ask(t *testing.T, vars map[string]string, url string, args ...string) (int, string) {
	var out, stderr output
	o := Options{Args: append(args, "--http", url), Stdout: &out, Stderr: &stderr, LookupEnv: env(vars)}
	code := Run(t.Context(), o)
	return code, out.String() + stderr.String()
}

// must runs a command against the node, which has to succeed.
func (p *launched) must(args ...string) string {
	p.t.Helper()
	code, out := ask(p.t, nil, p.http, args...)
	if code != 0 {
		p.t.Fatalf("%v: exit code %d: %s\n%s", args, code, out, p.log)
	}
	return out
}

// exits waits for the end, and asserts the exit code and a part of the log.
func (p *launched) exits(code int, says string) {
	p.t.Helper()
	select {
	case <-p.ended:
	case <-time.After(wait.Patience):
		p.t.Fatalf("it doesn't end: %s", p.log)
	}
	if p.code != code || !strings.Contains(p.log.String(), says) {
		p.t.Errorf("exit code %d, want %d and %q: %s", p.code, code, says, p.log)
	}
}

func (p *launched) terminate() {
	p.t.Helper()
	p.signals <- syscall.SIGTERM
	p.exits(0, "")
}
