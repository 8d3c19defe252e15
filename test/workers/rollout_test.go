//go:build workers && linux

package workers

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/goal"
	"github.com/botnode/botnode/internal/testkit/wait"
)

func (b *spreadBot) countCalls(kind string) (n int) {
	for _, c := range b.calls.read() {
		if c.kind == kind {
			n++
		}
	}
	return n
}

// TestPartsStopTogether has a command call all parts after the idle ones have finished their events.
func TestPartsStopTogether(t *testing.T) {
	t.Parallel()
	for _, k := range shardedKinds[:2] {
		if testing.Short() && k.name != "ShardingManager" {
			continue
		}
		t.Run(k.name, func(t *testing.T) {
			t.Parallel()
			testPartsStopTogether(t, k)
		})
	}
}

func testPartsStopTogether(t *testing.T, k shardedKind) {
	total := 2 * k.perProcess()
	b := newSpreadBot(t, k.manager, "manager", total, 2)
	b.setVersion("migrated")
	for i, command := range [][]string{
		{"stop"}, {"exec", "--stop", "--", "true"}, {"deploy", "--now", "--migrate", "true"},
	} {
		open := b.closeGate("late")
		posted := len(b.Sim.Ledger().PostedFrom(0))
		_, err := b.say(sim.Say{Channel: b.channelOf(0, total), Content: "!late " + command[0]})
		b.Must(err)
		wait.Until(t, "the command waits", func() bool { return b.countCalls("waits") > i })
		operator := b.begin(b.living(), command...)
		// A stopped bot takes no new events. In the other cases, the idle part takes them until both parts halt.
		draining := 2
		if command[0] == "stop" {
			draining = 1
		}
		b.awaitWorker(fmt.Sprint(draining, " parts drain, and no other serves"), func(w api.Worker) bool {
			serving := slices.DeleteFunc(w.Copies, func(cp api.WorkerCopy) bool {
				return cp.State != "active" && cp.State != "draining"
			})
			isActive := func(cp api.WorkerCopy) bool { return cp.State == "active" }
			return len(serving) == draining && !slices.ContainsFunc(serving, isActive)
		})
		open()
		if code := b.exitCode(operator); code != 0 {
			t.Fatalf("%q: exit code %d:\n%s", command, code, operator.Log())
		}
		want := fmt.Sprint("late ", command[0], " ", len(b.Sim.GuildIDs()))
		if got := b.Sim.Ledger().PostedFrom(posted); len(got) != 1 || got[0].Content != want {
			t.Fatalf("%q: the user has got %+v, want %q", command, got, want)
		}
		switch command[0] {
		case "stop":
			b.OK(b.living(), "resume")
		case "deploy":
			b.Wants("deploy", 0, 0, operator.Log(), "this deploy has no canary")
		}
		b.awaitBalance()
	}
}

// TestCanaryOutlastsAStop stops all parts while a bad release is in its canary, which nobody has used yet.
func TestCanaryOutlastsAStop(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("long form: it starts each process three times, and waits for a verdict")
	}
	b := newSpreadBot(t, []string{"node", "shards.js"}, "manager", 3, 3, "--worker-canary=10m")
	b.setVersion("throws")
	deploy := b.begin(b.living(), "deploy", "--now")
	onlyTheCanaryIsNew := func(w api.Worker) bool {
		var releases []uint64
		for _, part := range w.Parts {
			if part.State == api.WorkerActive {
				releases = append(releases, part.Release)
			}
		}
		return slices.Equal(releases, []uint64{1, 1, 2}) && w.Parts[2].Canary
	}
	b.awaitWorker("the canary serves", onlyTheCanaryIsNew)
	b.run(0, "exec", "--stop", "--", "true")
	b.awaitWorker("the canary serves after the exec", onlyTheCanaryIsNew)
	b.countsAllGuilds()
	b.commands(20, "work")
	if code := b.exitCode(deploy); code != exitCrashed {
		t.Fatalf("exit code %d:\n%s", code, deploy.Log())
	}
}

// TestPartsShareOneWait deploys a bot that has a collector in use in each part.
func TestPartsShareOneWait(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("long form: it waits for a quiet moment")
	}
	const total, limit = 3, 20 * time.Second
	b := newSpreadBot(t, []string{"node", "shards.js"}, "manager", total, total, "--worker-canary=1s")
	for shard := range total {
		channel := b.channelOf(shard, total)
		_, err := b.say(sim.Say{Channel: channel, Content: "!collect"})
		b.Must(err)
		b.repeat(2, func(int) error {
			_, err := b.say(sim.Say{Channel: channel, Content: "a move"})
			return err
		})
	}
	wait.Until(t, "each part's collector is in use", func() bool { return b.countCalls("collected") >= total })
	began := time.Now()
	said := b.deploy("second", "--wait", limit.String())
	took := time.Since(began)
	t.Logf("FIGURE the deploy took %v, with a limit of %v", took.Round(time.Second), limit)
	if waits := strings.Count(said, "waiting for a quiet moment"); waits != 1 || took < limit || took > 2*limit {
		t.Errorf("%d parts have waited, and the deploy took %v:\n%s", waits, took, said)
	}
}

// TestRollbackOfASilentRelease goes back from a release that has passed its canary while nobody used it.
func TestRollbackOfASilentRelease(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("long form: commands have to hang for ten seconds")
	}
	const total, perSecond = 3, 10
	b := newSpreadBot(t, []string{"node", "shards.js"}, "manager", total, total, "--worker-canary=1s")
	restartBegan := time.Now()
	b.run(0, "restart", "--now")
	restartTook := time.Since(restartBegan)
	b.deploy("silent", "--now")
	commands := b.commands(perSecond, "work")
	wait.Until(t, "commands have hung for 12 s", func() bool { return b.countCalls("command") > 12*perSecond })
	silentCalls := slices.DeleteFunc(slices.Clone(b.calls.read()), func(c call) bool { return c.kind != "command" })
	began := time.Now()
	rollback := b.begin(b.living(), "rollback")
	for _, c := range silentCalls {
		wait.For(t, "a silent process ends", func() error { return ended(c.pid) })
	}
	endedAfter := time.Since(began).Round(100 * time.Millisecond)
	if code := b.exitCode(rollback); code != 0 {
		t.Fatalf("exit code %d:\n%s", code, rollback.Log())
	}
	goal.AddsAtMost(t, "the rollback, against a restart", 6*time.Second,
		[]time.Duration{time.Since(began)}, []time.Duration{restartTook})
	// The parts get 5 s, and all at the same time. How long their successors take to start depends on the machine.
	if endedAfter > 8*time.Second {
		t.Errorf("the silent processes ended only after %v", endedAfter)
	}
	b.servedInAllShards(commands)
}

// TestCallFailsAtAStopWithoutAPart stops the bot while a command waits for a part that is still starting.
func TestCallFailsAtAStopWithoutAPart(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("long form: the search of test/chaos covers the nodes' side")
	}
	for _, k := range shardedKinds[:2] {
		t.Run(k.name, func(t *testing.T) {
			total := 2 * k.perProcess()
			b := newSpreadBot(t, k.manager, "manager", total, 2)
			other := fmt.Sprint(k.perProcess())
			b.closeGate("shard-" + other)
			b.begin(b.living(), "restart", "--now", "--part", other)
			wait.Until(t, "the other part starts", func() bool { return b.countCalls("started") == 3 })
			_, err := b.say(sim.Say{Channel: b.channelOf(0, total), Content: "!late call"})
			b.Must(err)
			wait.Until(t, "the command runs", func() bool { return b.countCalls("waits") == 1 })
			began := time.Now()
			b.run(0, "stop")
			if took := time.Since(began); took > 10*time.Second {
				t.Errorf("the stop took %v", took)
			}
			wait.For(t, "the list of errors has the call", func() error {
				return b.says("one of its other processes is gone", "errors")
			})
		})
	}
}
