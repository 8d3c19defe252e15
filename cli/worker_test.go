package cli

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/inspect"
	"github.com/botnode/botnode/cli/start"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
	"github.com/botnode/botnode/worker/execs"
)

// workerBed is a real node with its admin API. The test plays the supervisors, by the commands that they cause.
type workerBed struct {
	*testing.T
	ctx  context.Context
	lab  *lab.Lab
	host start.Host
	addr string
	log  *observer.ObservedLogs // the node's warnings
}

var theWorker = fsm.ConsumerRef{Bot: input.DefaultBot, Consumer: fsm.WorkerConsumer}

// onWorkerBed runs a test with a bed, on the virtual clock.
func onWorkerBed(t *testing.T, holdRules uint64, test func(*workerBed)) {
	t.Helper()
	simtest.Run(t, func(t *testing.T) {
		core, log := observer.New(zap.WarnLevel)
		b := &workerBed{T: t, log: log}
		b.lab, b.ctx = labtest.Settled(t, lab.Options{
			Discord: sim.Options{Latency: -1},
			Program: func(string) node.Program { return node.Program{Intents: discord.IntentsDefault} },
			Tune:    func(_ string, o *node.Options) { o.HoldRules = holdRules },
			Logger:  func(string) *zap.Logger { return zap.New(core) },
		}, "joe")
		host := b.lab.Net().Host()
		o := admin.ServerOptions{Listener: simtest.Listen(t, host), Backend: b.lab.Node("joe").Admin()}
		o.WorkerCommand = func(string) []string { return []string{"node", "bot.js"} }
		o.Backend.Execs = &execs.Router{Self: "joe"}
		server, err := admin.NewServer(o)
		b.must(err)
		server.Start()
		t.Cleanup(func() { b.must(server.Stop(context.Background())) })
		b.host, b.addr = clientHost{client: simtest.Client(t, host)}, server.Addr()
		test(b)
	})
}

func (b *workerBed) must(err error) {
	b.Helper()
	must(b.T, err)
}

// run wants a command line to end with an exit code, and its output to match the patterns.
func (b *workerBed) run(line string, want int, patterns ...string) {
	b.Helper()
	code, out, errOut := runOn(b.T, b.host, "", append(strings.Fields(line), "--http", b.addr)...)
	out += errOut
	if code != want {
		b.Errorf("%s: exit code %d, want %d:\n%s", line, code, want, out)
	}
	for _, p := range patterns {
		if !regexp.MustCompile(p).MatchString(out) {
			b.Errorf("%s: no %q in:\n%s", line, p, out)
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

// awaitStart waits until a copy is started. If a restart waits for a quiet moment first, the bot is idle.
func (b *workerBed) awaitStart(id uint64) {
	b.Helper()
	var c fsm.Consumer
	b.must(b.lab.Node("joe").Await(b.ctx, func(s *fsm.State) bool {
		c, _ = s.Bot(input.DefaultBot).Consumer(fsm.WorkerConsumer)
		cp, _ := c.Copy(id)
		return cp.State == fsm.CopyStarting || c.WaitsForQuiet()
	}))
	if c.WaitsForQuiet() {
		b.commit(&fsm.ReportUse{ConsumerRef: theWorker, ID: c.Quiet.Copy, Version: c.Quiet.Version})
		b.awaitStart(id)
	}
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
	onWorkerBed(t, 0, func(b *workerBed) {
		for _, verb := range []string{"status", "restart", "remove"} {
			b.run("worker "+verb, 1, "bot default has no worker", "-- COMMAND")
		}
		b.offer(1)
		b.run("status --check", 1, "no active worker: a worker process is starting on joe")
		b.ready(1)
		b.run("wait --for worker", 0)
		b.run("status --check", 0, `^bot simbot is up on joe\n  restarts and deploys: 0, crashes: 0\n`)
		b.run("worker remove", 1, "in use: joe is still running the worker")

		b.offer(2)
		b.run("worker status", 0, `\n1 +active +joe +joe\n\na new worker process can start on: joe\n`)
		b.during(func() {
			b.awaitStart(2)
			b.end(2, fsm.CopyStopping, "its link has closed")
			b.end(2, fsm.CopyGone, "exit status 1")
		}, "worker restart", 1, `\(on joe: exit status 1\); the old process keeps running on joe`)

		b.offer(3)
		b.during(func() { b.ready(3) }, "worker restart --now", 0, "the new worker process is active on joe")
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
	})
}

func TestDrainNamesAWorkerThatIsStillThere(t *testing.T) {
	st := api.Status{
		Nodes: []api.Node{{ID: "joe", Alive: true}},
		Bots: []api.Bot{
			{Name: "here", Worker: &api.Worker{Node: "joe"}}, {Name: "away", Worker: &api.Worker{Node: "mike"}},
		},
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		must(t, json.NewEncoder(w).Encode(st))
	}))
	defer server.Close()
	code, out, errOut := runOn(t, clientHost{client: server.Client()}, "", "drain", "joe", "--http", server.URL)
	if code != 0 || !strings.Contains(out, "bot here is still there") || strings.Contains(out, "away") {
		t.Errorf("exit code %d:\n%s%s", code, out, errOut)
	}
}

func TestLingeringIsShownAndEnded(t *testing.T) {
	onWorkerBed(t, 0, func(b *workerBed) {
		b.offer(1)
		b.ready(1)
		b.commit(&fsm.ReportFindings{ConsumerRef: theWorker, ID: 1, Findings: fsm.Findings{Job: "has a port"}})
		b.run("worker status", 0, "stop when the new process starts: the program has a port")
		b.run("worker end-lingering", 0, "^no old worker process lingers\n$")
		b.offer(2)
		b.during(func() { b.ready(2) }, "worker restart --now", 0)
		b.commit(&fsm.DescribeCopy{ConsumerRef: theWorker, ID: 1, Lingers: "1 timer"})
		b.run("worker status", 0, `\n1 +draining \(lingering\)`, "1 lingers for 1 timer")
		b.run("worker end-lingering", 0, "^the old worker process 1 on joe is ending\n$")
		b.must(b.lab.Node("joe").Await(b.ctx, func(s *fsm.State) bool {
			c, _ := s.Bot(input.DefaultBot).Consumer(fsm.WorkerConsumer)
			return c.Copies[0].Dismissed && !c.Copies[1].Dismissed
		}))
	})
}

func (b *workerBed) awaitQuietWait() (wait fsm.QuietWait) {
	b.Helper()
	b.must(b.lab.Node("joe").Await(b.ctx, func(s *fsm.State) bool {
		c, _ := s.Bot(input.DefaultBot).Consumer(fsm.WorkerConsumer)
		wait = c.Quiet
		return c.WaitsForQuiet()
	}))
	return wait
}

func TestRestartTellsWhatItWaitsFor(t *testing.T) {
	onWorkerBed(t, 0, func(b *workerBed) {
		b.offer(1)
		b.ready(1)
		b.commit(&fsm.ReportHazard{ConsumerRef: theWorker, ID: 1, Hazard: fsm.Hazard{Level: fsm.HazardExclusive}})
		b.offer(2)
		b.run("worker restart --now --wait 1m", 2, "opposites")
		b.run("worker restart --wait -1s", 2, "between 0s and 24h")
		b.run("deploy --wait 25h", 2, "between 0s and 24h")
		b.during(func() {
			if wait := b.awaitQuietWait(); wait.Limit != 3_600_000 {
				b.Errorf("the wait is %+v", wait)
			}
			until := time.Now().Add(time.Hour).UnixMilli()
			b.commit(&fsm.ReportUse{ConsumerRef: theWorker, ID: 1, Version: 1, For: "a song", Until: until})
			b.run("status", 0, "\n  waiting for a quiet moment, at most 1h0m0s: a song")
			b.run("wait --for worker --timeout 1s", 1, "waiting for a quiet moment")
			b.commit(&fsm.ReportUse{ConsumerRef: theWorker, ID: 1, Version: 1},
				&fsm.Ack{ConsumerRef: theWorker, ID: 1, Counters: fsm.Counters{Stale: 3}})
			ending := fsm.Ending{Interrupted: 2}
			b.commit(&fsm.UpdateCopy{ConsumerRef: theWorker, ID: 1, State: fsm.CopyStopping, Ending: ending})
			b.end(1, fsm.CopyGone, "")
			time.Sleep(inspect.PauseReminderEvery + time.Second)
			b.ready(2)
		}, "worker restart --wait 1h", 0, `^waiting for a quiet moment, at most 1h0m0s: a song .*--now`,
			"\nno process serves: slash commands wait", "\nusers have been waiting for 10s: .* hasn't logged in yet",
			"failed while no process ran: 3", "were cut off: 2")
	})
}

func TestUnsafeSecondProcessIsAProblem(t *testing.T) {
	for name, tc := range map[string]struct {
		hazard   fsm.HazardLevel
		copy     uint64 // 1 is active, and 2 its standby
		findings fsm.Findings
		want     string
	}{
		"an overlap with a file":    {fsm.HazardNone, 1, fsm.Findings{StateFile: "/a"}, "overlap, but .* state in /a"},
		"an overlap with a cache":   {fsm.HazardNone, 1, fsm.Findings{Cache: "enmap"}, "overlap, but .* uses enmap"},
		"a standby with a file":     {fsm.HazardExclusive, 1, fsm.Findings{StateFile: "/a"}, "standby, but .* in /a"},
		"a standby with a job":      {fsm.HazardExclusive, 2, fsm.Findings{Job: "ticks"}, "standby, but .* ticks"},
		"a standby with a database": {fsm.HazardExclusive, 2, fsm.Findings{Database: "db:1"}, `database \(db:1\)`},
	} {
		t.Run(name, func(t *testing.T) {
			onWorkerBed(t, 0, func(b *workerBed) {
				for id := uint64(1); id <= 2; id++ {
					b.commit(&fsm.Offer{ConsumerRef: theWorker, Copy: fsm.Copy{
						ID: id, Node: b.lab.Node("joe").Self(), Supervisor: id, WantsStandby: true,
					}}, &fsm.ReportHazard{ConsumerRef: theWorker, ID: id, Hazard: fsm.Hazard{Level: tc.hazard}})
					b.ready(id)
				}
				b.run("status --json", 0, `"problems": \[\]`)
				b.commit(&fsm.ReportFindings{ConsumerRef: theWorker, ID: tc.copy, Findings: tc.findings})
				if tc.hazard == fsm.HazardNone {
					b.run("worker status", 0, "can overwrite each other's data")
					b.run("worker restart --timeout 1s", 3, "note: the program .* worker_overlap=false")
				}
				b.run("status --json", 0, tc.want, "reads its database at each use", `"health": "ok"`)
			})
		})
	}
}

func TestEventDelaySetting(t *testing.T) {
	onWorkerBed(t, 0, func(b *workerBed) {
		b.run("config set event_delay=0", 0)
		b.run("config show", 0, "event_delay: off\n")
		b.run("config set event_delay=200ms", 0, "200ms")
		b.run("config set event-delay=1s", 2, `did you mean "event_delay"`)
		b.run("config set event_delay=2s", 2, "from 1ms to 1s")
		b.run("cache user 1 --linearizable", 1, "not found")
	})
}

// TestCatchUpSettings are a bot's bounds, and a right that a key has only if it is asked for.
func TestCatchUpSettings(t *testing.T) {
	onWorkerBed(t, 0, func(b *workerBed) {
		b.run("config set catch_up_bytes=1MiB catch_up_time=2d", 0)
		b.run("config show", 0, "catch_up_bytes: 1048576\n", "catch_up_time: 48h")
		b.run("config set catch_up_bytes=default catch_up_time=default", 0)
		b.run("config set catch_up_bytes=128", 2, "at least 64KiB")
		b.run("client-key create plain", 0, `\(events,rest\)`)
		b.run("client-key create more --rights events,rest,catchup", 0, `\(events,rest,catchup\)`)
	})
}
