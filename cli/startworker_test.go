//go:build unix

package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/errs"
	"github.com/botnode/botnode/internal/testkit/certtest"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/worker/link"
)

// launch runs a command line that ends by a signal, with an environment that a worker can inherit.
func launch(t *testing.T, vars map[string]string, args ...string) *startedNode {
	p := &startedNode{t: t, log: &output{}, signals: make(chan os.Signal, 2), code: make(chan int, 1)}
	environ := []string{"PATH=" + os.Getenv("PATH")}
	for name, value := range vars {
		environ = append(environ, name+"="+value)
	}
	a := newApp(Options{
		Version: "v1", Args: args, Stderr: p.log, LookupEnv: env(vars), Environ: func() []string { return environ },
	})
	a.start.signals = func() (<-chan os.Signal, func()) { return p.signals, func() {} }
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		p.code <- a.exit(a.root.ExecuteContextC(t.Context()))
	}()
	t.Cleanup(func() { <-ended })
	return p
}

// logs waits until the log has a text.
func (p *startedNode) logs(text string) {
	p.t.Helper()
	testproc.Poll(p.t, text, time.Minute, 10*time.Millisecond, func() error {
		if log := p.log.String(); !strings.Contains(log, text) {
			return errors.New(log)
		}
		return nil
	})
}

// startWith starts a simulated Discord and a cluster of one node, with a command.
func startWith(t *testing.T, vars map[string]string, command ...string) (*sim.Server, *startedNode) {
	discord := sim.New(sim.Options{Latency: -1, Token: secret})
	if err := discord.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(discord.Close)
	p := launch(t, vars, append([]string{
		"start", "--bootstrap", "--id", "joe", "--data-dir", filepath.Join(t.TempDir(), "my data"),
		"--cluster-addr", testproc.FreeAddr(t), "--http-addr", "127.0.0.1:0", "--discord-api", discord.APIURL(), "--",
	}, command...)...)
	p.logs(`"msg":"serving"`)
	addrs := serving.FindStringSubmatch(p.log.String())
	p.http, p.cluster = "http://"+addrs[1], addrs[2]
	return discord, p
}

// finishes stops the process that runs testdata/bot.py while a listener runs. The answer has to come.
func finishes(t *testing.T, discord *sim.Server, p *startedNode, stop func()) {
	t.Helper()
	channel := discord.TextChannels(discord.GuildIDs()[0])[0]
	if _, err := discord.Say(sim.Say{Channel: channel, Content: "!slow"}); err != nil {
		t.Fatal(err)
	}
	p.logs("slow has begun")
	stop()
	posted := discord.Ledger().PostedFrom(0)
	if len(posted) != 1 || posted[0].Content != "slow is done" {
		t.Errorf("posted %+v\n%s", posted, p.log)
	}
	if log := p.log.String(); strings.Contains(log, `"code":"worker_`) {
		t.Errorf("a planned stop has warned:\n%s", log)
	}
}

// The bot needs message_content, which no flag names.
func TestStartWithAWorker(t *testing.T) {
	t.Parallel()
	discord, joe := startWith(t, map[string]string{"DISCORD_TOKEN": secret}, testproc.DiscordPy(t), "testdata/bot.py")
	joe.must("wait", "--for", "worker", "--timeout", "1m")
	joe.must("wait", "--for", "ready", "--timeout", "1m")
	finishes(t, discord, joe, joe.terminate)
}

func TestLeaveHandsTheWorkerOver(t *testing.T) {
	t.Parallel()
	discord, joe := startWith(t, map[string]string{"DISCORD_TOKEN": secret}, testproc.DiscordPy(t), "testdata/bot.py")
	mike := startNode(t, discord.APIURL(), "mike", t.TempDir())
	defer mike.terminate()
	joe.must("wait", "--for", "worker", "--timeout", "1m")
	mike.must("join", joe.cluster)
	joe.must("wait", "--for", "nodes=2", "--timeout", "1m")
	joe.must("wait", "--for", "ready", "--timeout", "1m")
	finishes(t, discord, joe, func() {
		joe.must("leave")
		if code := joe.exitCode(); code != 0 {
			t.Errorf("exit code %d: %s", code, joe.log)
		}
	})
}

func TestAWorkerGetsNoSecret(t *testing.T) {
	t.Parallel()
	const admins = "a-token-of-the-admin-api-that-is-long-enough"
	file := filepath.Join(t.TempDir(), "env")
	vars := map[string]string{
		"BOTNODE_TOKEN": secret, "MY_TOKEN": secret, "BOTNODE_ADMIN_TOKEN": admins, "COPY": admins,
	}
	const script = `env >"$0"; cat "$1"; echo written; exec sleep 300`
	_, joe := startWith(t, vars, "sh", "-c", script, file, write(t, secret+"\n"))
	joe.logs(`"msg":"written"`)
	inherited, err := os.ReadFile(file)
	if err != nil || !strings.Contains(string(inherited), "MY_TOKEN=") {
		t.Errorf("%s, %v", inherited, err)
	}
	joe.terminate()
	for _, text := range []string{string(inherited), joe.log.String()} {
		if strings.Contains(text, secret) || strings.Contains(text, admins) {
			t.Errorf("a secret is in\n%s", text)
		}
	}
}

func TestRun(t *testing.T) {
	t.Parallel()
	python := testproc.DiscordPy(t)
	cert, key := certtest.Write(t, t.TempDir(), "joe.example", 1)
	discord, joe := startReady(t, t.TempDir(), "--intents", "default,message_content", "--proxy-addr", "127.0.0.1:0",
		"--proxy-tls-cert", cert, "--proxy-tls-key", key, "--proxy-public-url", "wss://127.0.0.1:1")
	defer joe.terminate()
	addr := proxyAt.FindStringSubmatch(joe.log.String())[1]
	run := func(key string) *startedNode {
		vars := map[string]string{"BOTNODE_CLIENT_KEY": key, "BOTNODE_PROXY": addr, "BOTNODE_PROXY_CA": cert}
		return launch(t, vars, "run", "--worker-name", "box", "--", python, "testdata/bot.py")
	}
	create := func(name, rights string) string {
		return strings.Fields(joe.must("client-key", "create", name, "--rights", rights))[0]
	}
	weak := run(create("weak", "events,rest"))
	if code := weak.exitCode(); code != errs.ExitUsage || !strings.Contains(weak.log.String(), "catchup") {
		t.Errorf("without the right: exit code %d: %s", code, weak.log)
	}
	box := run(create("bot", "events,rest,catchup"))
	if code, out := joe.run("wait", "--for", "worker", "--timeout", "1m"); code != 0 {
		t.Fatalf("%s\n%s", out, box.log)
	}
	if out := joe.must("worker", "status"); !strings.Contains(out, "box") {
		t.Error(out)
	}
	finishes(t, discord, box, box.terminate)
}

func TestMistakesAboutWorkers(t *testing.T) {
	two := write(t, "bots: {a: {}, b: {}}")
	vars := map[string]string{"BOTNODE_TOKEN": secret, "BOTNODE_TOKEN_A": secret, "BOTNODE_TOKEN_B": secret}
	for line, want := range map[string]string{
		"start -- no-such-program": "install it",
		"start sh":                 "goes after --",
		"start --standby --worker-exclusive -- sh":    "mutually exclusive",
		"start --worker-start-timeout 0s -- sh":       "--worker-start-timeout",
		"start --bot other -- sh":                     `bot "other" is not configured`,
		"start --config " + two + " -- sh":            "use --bot",
		"run --proxy 127.0.0.1:1":                     "no command",
		"run -- sh":                                   "--proxy is required",
		"run --proxy joe -- sh":                       "not HOST:PORT",
		"run --proxy ftp://127.0.0.1:1 -- sh":         "must be https:// or http://",
		"run --proxy 127.0.0.1:1 -- sh":               "client-key create",
		"run --proxy 127.0.0.1:1 --proxy-ca no -- sh": "--proxy-ca",
	} {
		p := launch(t, vars, strings.Fields(line)...)
		if code := p.exitCode(); code != errs.ExitUsage || !strings.Contains(p.log.String(), want) {
			t.Errorf("%s: exit code %d: %s", line, code, p.log)
		}
	}
}

func TestWorkerSettings(t *testing.T) {
	c, err := configOf(t, Options{}, map[string]string{
		"BOTNODE_TOKEN": secret, "BOTNODE_WORKER_EVENT_TIMEOUT": "1h",
		"BOTNODE_CONFIG": write(t, "standby: true\nworker_drain_timeout: 2s"),
	})
	want := link.Settings{Standby: true, StartTimeoutMS: 60_000, EventTimeoutMS: 3_600_000, DrainTimeoutMS: 2000}
	if err != nil || c.settings != want {
		t.Errorf("%+v, %v", c, err)
	}
}

// A signal within a second of the one before is the same wish.
func TestSignalsWhileAWorkerLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		signals := make(chan os.Signal)
		begun := time.Now()
		var got []string
		note := func(what string) { got = append(got, fmt.Sprint(what, " ", time.Since(begun))) }
		go func() {
			for range 4 {
				time.Sleep(600 * time.Millisecond)
				signals <- syscall.SIGTERM
			}
		}()
		err := awaitLeave(func() { <-t.Context().Done() }, func() { note("hurry") }, signals, nil, zap.NewNop())
		note(fmt.Sprint(err))
		if want := []string{"hurry 1.2s", "exit code 1 2.4s"}; !slices.Equal(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	})
}
