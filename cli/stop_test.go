package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/fsm"
)

func (b *workerBed) awaitStop() {
	b.Helper()
	b.must(b.lab.Node("joe").Await(b.ctx, func(s *fsm.State) bool {
		c, _ := s.Bot(input.DefaultBot).Consumer(fsm.WorkerConsumer)
		return c.Stop.InForce
	}))
}

// endsAtStop returns what a supervisor does when the worker is stopped.
func (b *workerBed) endsAtStop(id uint64) func() {
	return func() {
		b.awaitStop()
		b.end(id, fsm.CopyGone, "")
	}
}

func TestStopAndResume(t *testing.T) {
	onWorkerBed(t, 0, func(b *workerBed) {
		for _, verb := range []string{"stop", "resume", "restart"} {
			b.run(verb, 1, "bot default has no worker", "A bot in Go", "client of the proxy")
		}
		b.offer(1)
		b.ready(1)
		b.offer(2)
		b.run("resume", 0, "the bot isn't stopped")
		b.run("stop --notice=", 2, "--notice")
		b.run("stop --notice="+strings.Repeat("a", fsm.MaxNotice+1), 2, "2000 bytes")

		b.run("stop --timeout 1s", 3, "the stop continues")
		b.run("status --check", 0, "is stopped\n.* its process is still ending")
		b.during(b.endsAtStop(1), "stop --notice Later\x1b", 0, "the bot is stopped; `botnode resume`",
			`notice "Later\\x1b"`, "other events are skipped, as under pm2")
		b.run("config set worker_replay=all", 0)
		b.run("status", 0, `the newest are kept, up to 1d00h or 128(\.0)? MiB`)
		b.run("status --check", 0, "is stopped\n +stopped .* ago; `botnode resume`")
		b.run("doctor", 0, "ok +the worker of bot simbot is stopped", "note the cluster has one node")
		b.run("wait --for worker --timeout 1s", 1, "is stopped; `botnode resume`")
		b.run("restart", 1, "bot default is stopped", "botnode resume")
		b.run("config set retain_time=1d", 0)
		b.run("stop", 0, "Please try again later", "up to 21h36m or")
		b.run("stop --drop-events", 0, "other events are dropped")

		b.during(func() {
			b.awaitStart(2)
			b.run("status --check", 0)
			b.ready(2)
		}, "resume", 0, "the events of that time are dropped", "active on joe")
		b.offer(3)
		b.during(func() { b.ready(3) }, "restart", 0, "active on joe")
	})
}

func TestCommandsThatWaitNoticeAStopOrAResume(t *testing.T) {
	onWorkerBed(t, 0, func(b *workerBed) {
		b.offer(1)
		b.ready(1)
		b.offer(2)
		b.during(func() {
			b.awaitStop()
			b.commit(&fsm.ResumeWorker{Bot: input.DefaultBot, Rev: 1})
		}, "stop", 1, "somebody has resumed the bot")
		b.ready(2)
		b.offer(3)
		b.during(func() {
			b.awaitStart(3)
			b.commit(&fsm.StopWorker{Bot: input.DefaultBot, Rev: 2, StopOptions: fsm.StopOptions{Notice: "Later"}})
		}, "restart", 1, "somebody has stopped the bot")
	})
}

// All of it is done with a token that has the right deploy.
func TestDeployToAStoppedBot(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		deploy := "deploy " + b.dir
		b.during(b.serves(1, 0), deploy, 0, "release 1 serves")
		b.offer(2)
		b.during(b.endsAtStop(1), "stop", 0)
		b.run("status", 0, "ago by ci")
		b.during(func() { b.install(fsm.InstallFailed) }, deploy, 4, "stopped; `botnode resume` starts release 1")
		b.during(func() { b.install(fsm.InstallDone) }, deploy+" --watch 1m", 0,
			"release 3 is installed\nthe bot is stopped; `botnode resume` starts release 3")
		b.run("env set A=b", 0, "at its next start")
		b.run("releases", 0, `3 +starting`)
		b.during(func() { b.ready(2) }, "resume", 0)
		b.run("releases", 0, `3 +trial`)
		b.offer(3)
		b.during(func() { b.ready(3) }, "restart", 0)

		b.end(2, fsm.CopyGone, "")
		b.offer(4)
		b.during(b.endsAtStop(3), "stop", 0)
		b.during(func() { b.install(fsm.InstallDone) }, deploy, 0, "release 4 is installed")
		b.during(func() {
			b.awaitStart(4)
			b.commit(&fsm.UpdateCopy{ConsumerRef: theWorker, ID: 4, State: fsm.CopyGone, Why: "exit 1", Failed: true})
		}, "resume", 5, "release 4 has failed, and is rolled back: joe: exit 1")
	})
}

func TestWithoutAReplayNoCommandSaysThatEventsAreKept(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		const skipped = "skipped, because worker_replay is none"
		b.during(b.serves(1, 0), "deploy "+b.dir, 0)
		b.as("ops")
		b.run("config set worker_replay=none", 0)
		b.as("ci")
		startSlowly := func(id uint64) {
			b.offer(id)
			b.awaitStart(id)
			b.end(id-1, fsm.CopyGone, "")
			time.Sleep(3 * time.Second) // on the virtual clock: so long, no process serves
			b.ready(id)
		}
		b.during(func() { startSlowly(2) }, "restart", 0, "commands fail, and events are "+skipped)
		b.during(func() {
			b.install(fsm.InstallDone)
			startSlowly(3)
		}, "deploy "+b.dir, 0, "commands fail, and events are "+skipped)
		b.offer(4)
		b.during(b.endsAtStop(3), "stop", 0, "other events are "+skipped)
		b.run("status", 0, "other events are "+skipped)
		b.during(func() { b.ready(4) }, "resume", 0, "the events of that time are "+skipped)
	})
}
