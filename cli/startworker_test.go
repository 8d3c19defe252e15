//go:build unix

package cli

import (
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/certtest"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/worker/link"
)

// finishes stops the process that runs testdata/bot.py while a listener runs. The answer has to come.
func finishes(t *testing.T, discord *sim.Server, p *launched, stop func()) {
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
	discord := simulated(t)
	joe := startNode(t, withToken, discord, "joe", "--bootstrap", "--", testproc.DiscordPy(t), "testdata/bot.py")
	joe.must("wait", "--for", "worker", "--timeout", "1m")
	joe.must("wait", "--for", "ready", "--timeout", "1m")
	finishes(t, discord, joe, joe.terminate)
}

func TestLeaveHandsTheWorkerOver(t *testing.T) {
	t.Parallel()
	discord := simulated(t)
	joe := startNode(t, withToken, discord, "joe", "--bootstrap", "--", testproc.DiscordPy(t), "testdata/bot.py")
	mike := startNode(t, withToken, discord, "mike")
	defer mike.terminate()
	joe.must("wait", "--for", "worker", "--timeout", "1m")
	mike.must("join", joe.cluster)
	joe.must("wait", "--for", "nodes=2", "--timeout", "1m")
	joe.must("wait", "--for", "ready", "--timeout", "1m")
	finishes(t, discord, joe, func() {
		joe.must("leave")
		joe.exits(0, "")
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
	joe := startNode(t, vars, simulated(t), "joe", "--bootstrap", "--", "sh", "-c", script, file, write(t, secret+"\n"))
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
	discord := simulated(t)
	joe := startNode(t, withToken, discord, "joe", "--bootstrap", "--intents", "default,message_content",
		"--proxy-addr", "127.0.0.1:0", "--proxy-tls-cert", cert, "--proxy-tls-key", key,
		"--proxy-public-url", "wss://127.0.0.1:1")
	defer joe.terminate()
	joe.must("wait", "--for", "ready", "--timeout", "1m")
	addr := joe.serves("proxy")
	run := func(key string) *launched {
		vars := map[string]string{"BOTNODE_CLIENT_KEY": key, "BOTNODE_PROXY": addr, "BOTNODE_PROXY_CA": cert}
		return launch(t, vars, "run", "--worker-name", "box", "--", python, "testdata/bot.py")
	}
	create := func(name, rights string) string {
		return strings.Fields(joe.must("client-key", "create", name, "--rights", rights))[0]
	}
	run(create("weak", "events,rest")).exits(errs.ExitUsage, "catchup")
	box := run(create("bot", "events,rest,catchup"))
	if code, out := ask(t, nil, joe.http, "wait", "--for", "worker", "--timeout", "1m"); code != 0 {
		t.Fatalf("%s\n%s", out, box.log)
	}
	if out := joe.must("worker", "status"); !strings.Contains(out, "box") {
		t.Error(out)
	}
	finishes(t, discord, box, box.terminate)
}

// The add-on in the bot's own process enforces the event timeout.
func TestSettingReachesARealBot(t *testing.T) {
	t.Parallel()
	python := testproc.DiscordPy(t)
	discord := simulated(t)
	joe := startNode(t, withToken, discord, "joe", "--bootstrap", "--intents", "default,message_content",
		"--proxy-addr", "127.0.0.1:0", "--", python, "testdata/bot.py")
	defer joe.terminate()
	joe.must("wait", "--for", "worker", "--timeout", "1m")
	key := strings.Fields(joe.must("client-key", "create", "bot", "--rights", "events,rest,catchup"))[0]
	box := launch(t, map[string]string{"BOTNODE_CLIENT_KEY": key, "BOTNODE_PROXY": joe.serves("proxy")},
		"run", "--worker-name", "box", "--worker-event-timeout", "1h", "--", python, "testdata/bot.py")
	defer box.terminate()
	says := func(text string, args ...string) {
		t.Helper()
		wait.For(t, text, func() error {
			out := joe.must(args...)
			return wait.That(strings.Contains(out, text), "%s", out)
		})
	}
	says("5m0s on joe; 1h0m0s on box", "status")

	joe.must("config", "set", "worker_event_timeout=50ms")
	if out := joe.must("status"); strings.Contains(out, "flags differ") {
		t.Error(out)
	}
	joe.must("restart")
	_, err := discord.Say(sim.Say{Channel: discord.TextChannels(discord.GuildIDs()[0])[0], Content: "!slow"})
	must(t, err)
	says(`"timed_out": 1`, "worker", "status", "--json")
}

func TestMistakesAboutWorkers(t *testing.T) {
	two := write(t, "bots: {a: {}, b: {}}")
	vars := map[string]string{"BOTNODE_TOKEN": secret, "BOTNODE_TOKEN_A": secret, "BOTNODE_TOKEN_B": secret}
	for line, want := range map[string]string{
		"start -- no-such-program": "install it",
		"start sh":                 "goes after --",
		"start --standby --worker-exclusive -- sh": "mutually exclusive",
		"start --worker-start-timeout 0s -- sh":    "--worker-start-timeout",
		"start --bot other -- sh":                  `bot "other" is not configured`,
		"start --config " + two + " -- sh":         "use --bot",
		"run --proxy 127.0.0.1:1":                  "no command",
		"start --files data":                       "needs the bot's command",
		"start --files data --standby -- sh":       "mutually exclusive",
		"start --files . -- sh":                    "--files: ",
		"start --files data/*.json -- sh":          "`--files data`",
		"start --files var --data-dir var/x -- sh": "--files: ",
		"run -- sh":                                   "--proxy is required",
		"run --proxy joe -- sh":                       "not HOST:PORT",
		"run --proxy ftp://127.0.0.1:1 -- sh":         "must be https:// or http://",
		"run --proxy 127.0.0.1:1 -- sh":               "client-key create",
		"run --proxy 127.0.0.1:1 --proxy-ca no -- sh": "--proxy-ca",
	} {
		launch(t, vars, strings.Fields(line)...).exits(errs.ExitUsage, want)
	}
}

func TestWorkerSettings(t *testing.T) {
	c, err := configOf(t, Options{}, map[string]string{
		"BOTNODE_TOKEN": secret, "BOTNODE_WORKER_EVENT_TIMEOUT": "1h",
		"BOTNODE_CONFIG": write(t, "standby: true\nworker_drain_timeout: 2s"),
	})
	want := link.Settings{
		Standby: true, StartTimeoutMS: 60_000, EventTimeoutMS: 3_600_000, DrainTimeoutMS: 2000,
		Defer: true, LingerMS: 900_000, VoiceLingerMS: 21_600_000,
		LoadTimeoutMS: 30_000, Pace: true, QuietTimeoutMS: 120_000, CanaryMS: 60_000,
	}
	want.Reruns = link.RerunsAuto
	want.Replay = link.ReplayCurrent
	want.StartsAtOnce = max(1, runtime.GOMAXPROCS(0)-1)
	if err != nil || !reflect.DeepEqual(c.Settings, want) {
		t.Errorf("%+v, %v", c, err)
	}
}
