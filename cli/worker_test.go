package cli

import (
	"context"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
)

// workerBed is a real node with its admin API. The test plays the supervisors, by the commands that they cause.
type workerBed struct {
	*testing.T
	ctx  context.Context
	lab  *lab.Lab
	addr string
}

var theWorker = fsm.ConsumerRef{Bot: DefaultBot, Consumer: fsm.WorkerConsumer}

func newWorkerBed(t *testing.T, holdRules uint64) *workerBed {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	b := &workerBed{T: t, ctx: ctx}
	var err error
	b.lab, err = lab.New(lab.Options{
		Discord: sim.Options{Latency: -1},
		Program: func(string) node.Program { return node.Program{Intents: discord.IntentsDefault} },
		Tune:    func(_ string, o *node.Options) { o.HoldRules = holdRules },
		Fatal:   func(id string, err error) { t.Errorf("%s: %v", id, err) },
	})
	b.must(err)
	t.Cleanup(func() { b.must(b.lab.Close()) })
	b.must(b.lab.Add(ctx, "joe"))
	b.must(b.lab.WaitSettled(ctx))
	server, err := admin.NewServer(admin.ServerOptions{Addr: "127.0.0.1:0", Backend: b.lab.Node("joe").Admin()})
	b.must(err)
	server.Start()
	t.Cleanup(func() { b.must(server.Stop(context.Background())) })
	b.addr = server.Addr()
	return b
}

func (b *workerBed) must(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// run wants a command line to end with an exit code, and its output to match the patterns.
func (b *workerBed) run(line string, want int, patterns ...string) {
	b.Helper()
	var out strings.Builder
	code := Run(b.ctx, Options{
		Args: append(strings.Fields(line), "--http", b.addr), Stdout: &out, Stderr: &out,
		LookupEnv: func(string) (string, bool) { return "", false },
	})
	if code != want {
		b.Errorf("%s: exit code %d, want %d:\n%s", line, code, want, &out)
	}
	for _, p := range patterns {
		if !regexp.MustCompile(p).MatchString(out.String()) {
			b.Errorf("%s: no %q in:\n%s", line, p, &out)
		}
	}
}

func (b *workerBed) commit(cmds ...fsm.Command) {
	b.Helper()
	for _, cmd := range cmds {
		_, err := b.lab.Node("joe").Command(b.ctx, cmd)
		b.must(err)
	}
	b.must(b.lab.Node("joe").Sync(b.ctx))
}

func (b *workerBed) offer(id uint64) {
	b.Helper()
	b.commit(&fsm.Offer{
		ConsumerRef: theWorker, Copy: fsm.Copy{ID: id, Node: b.lab.Node("joe").Self(), Supervisor: 1, Where: "joe"},
	})
}

// ready waits until a copy is started, and makes it ready.
func (b *workerBed) ready(id uint64) {
	b.Helper()
	b.awaitStart(id)
	b.commit(&fsm.BeginCopy{ConsumerRef: theWorker, ID: id, Intents: uint64(discord.IntentGuildMessages)},
		&fsm.UpdateCopy{ConsumerRef: theWorker, ID: id, State: fsm.CopyReady})
}

func (b *workerBed) awaitStart(id uint64) {
	b.Helper()
	b.must(b.lab.Node("joe").Await(b.ctx, func(s *fsm.State) bool {
		c, _ := s.Bot(DefaultBot).Consumer(fsm.WorkerConsumer)
		cp, _ := c.Copy(id)
		return cp.State == fsm.CopyStarting
	}))
}

func (b *workerBed) end(id uint64, state fsm.CopyState, why string) {
	b.Helper()
	b.commit(&fsm.UpdateCopy{ConsumerRef: theWorker, ID: id, State: state, Why: why})
}

// during runs a command line while the supervisors act.
func (b *workerBed) during(act func(), line string, want int, patterns ...string) {
	b.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		b.run(line, want, patterns...)
	}()
	act()
	<-done
}

// TestWorkerCommands follows a worker from its first start to its removal.
func TestWorkerCommands(t *testing.T) {
	t.Parallel()
	b := newWorkerBed(t, 0)
	for _, verb := range []string{"status", "restart", "remove"} {
		b.run("worker "+verb, 1, "bot default has no worker", "-- COMMAND")
	}
	b.offer(1)
	b.run("status --check", 1, "no active worker: a worker process is starting on joe")
	b.ready(1)
	b.run("wait --for worker", 0)
	b.run("status --check", 0, `workers\n.*\n  default +active +joe +- +0 +0 +0 `)
	b.run("worker remove", 1, "in use: joe is still running the worker")

	b.offer(2)
	b.run("worker status", 0, `\n1 +active +joe +joe\n\na new worker process can start on: joe\n`)
	b.during(func() {
		b.awaitStart(2)
		b.end(2, fsm.CopyStopping, "its link has closed")
		b.end(2, fsm.CopyGone, "exit status 1")
	}, "worker restart", 1, `\(on joe: exit status 1\); the old process keeps running on joe`)

	b.offer(3)
	b.during(func() { b.ready(3) }, "worker restart", 0, "the new worker process is active on joe")
	b.run("worker status", 0, `\n1 +draining +joe`, `\n3 +active +joe`, "last crash: joe: exit status 1")
	b.end(1, fsm.CopyGone, "")
	b.run("worker restart --timeout 1s", 3)

	b.end(3, fsm.CopyGone, "signal: killed")
	b.lab.Discord().Ping()
	b.must(b.lab.WaitSettled(b.ctx))
	b.run("status --check", 1, "no active worker; 1 event waiting, .*joe: signal: killed")
	b.run("worker status --json", 0, `"state": "down"`, `"unfinished": 1,`, `"crashes": 2,`)
	b.run("worker restart", 1, "no node .* available to run the worker")
	b.run("worker remove", 0, "the worker is removed")
	b.run("status --check", 0)
}

func TestEventDelaySetting(t *testing.T) {
	t.Parallel()
	b := newWorkerBed(t, 0)
	b.run("config set event_delay=0", 0)
	b.run("config show", 0, "event_delay: off\n")
	b.run("config set event_delay=200ms", 0, "200ms")
	b.run("config set event-delay=1s", 2, `did you mean "event_delay"`)
	b.run("config set event_delay=2s", 2, "from 1ms to 1s")
	b.run("cache user 1 --linearizable", 1, "not found")
}

// TestCatchUpSettings are a bot's bounds, and a right that a key has only if it is asked for.
func TestCatchUpSettings(t *testing.T) {
	t.Parallel()
	b := newWorkerBed(t, 0)
	b.run("config set catch_up_bytes=1MiB catch_up_time=2d", 0)
	b.run("config show", 0, "catch_up_bytes: 1048576\n", "catch_up_time: 48h")
	b.run("config set catch_up_bytes=128", 2, "at least 64KiB")
	b.run("client-key create plain", 0, `\(events,rest\)`)
	b.run("client-key create more --rights events,rest,catchup", 0, `\(events,rest,catchup\)`)
}

// TestWorkersNeedNewRules, and each command says so while they are held back.
func TestWorkersNeedNewRules(t *testing.T) {
	t.Parallel()
	b := newWorkerBed(t, fsm.OldestHeldRules)
	for _, line := range []string{
		"worker status", "worker restart", "worker remove", "config set catch_up_time=1h",
		"client-key create k --rights events,catchup",
	} {
		b.run(line, 1, `can't be used yet: .* older data format \(rules version 6\b`, "botnode upgrade finalize")
	}
}
