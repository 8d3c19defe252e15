//go:build workers && linux

package workers

import (
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/botnode/botnode/internal/testkit/wait"
)

// This file has the ways in which the bot of absence_test.go is run and taken away.

// byHang stops the bot's process, and kills it later, as a watchdog does. So even a bot with a standby is away.
const byHang = "hang"

// absenceKinds returns a harm as a kind for each way of running the bot.
func absenceKinds(name string, harm func(*botRun) int, counts string) []kind {
	usual := kind{
		name: name, stops: []string{byKill, byDeploy, byNodeLoss}, harm: harm, counts: counts,
		program: "community", mostlyWaits: true, long: true,
	}
	sharded, withStandby, bare := usual, usual, usual
	sharded.name += "-with-shards"
	sharded.stops = onlyKill
	sharded.env = []string{fmt.Sprint("SHARD_COUNT=", shards)}
	withStandby.name += "-with-a-standby"
	withStandby.stops = []string{byHang}
	withStandby.standby = true
	bare.name += "-without-an-add-on"
	bare.stops = onlyKill
	bare.noAddon = true
	return []kind{usual, sharded, withStandby, bare}
}

// withoutAddon returns a command whose program reaches its node as a library without an add-on does.
func withoutAddon(command []string) []string {
	const script = `unset NODE_OPTIONS PYTHONPATH; DISCORD_API=$BOTNODE_WORKER_URL/api exec "$@"`
	return slices.Concat([]string{"sh", "-c", script, "sh"}, command)
}

// beginAbsence takes the bot away, until end is called.
func (x *botRun) beginAbsence() (end func()) {
	x.T.Helper()
	switch x.how {
	case byHang:
		x.Must(syscall.Kill(x.pid, syscall.SIGSTOP))
		return x.crashAndStart
	case byNodeLoss:
		end = x.hold("start")
		x.crashAndStart()
		x.await("started", 2)
		return end
	}
	return x.takeAway()
}

func (x *botRun) crashAndStart() {
	x.T.Helper()
	x.crash()
	wait.For(x.T, "the process has ended", func() error { return ended(x.pid) })
	if x.node == nil {
		x.start()
	}
}

// actDuringAnAbsence calls step at a steady pace, while the bot is away for a time, and then until step returns false.
// isBack says whether the next process is ready.
func (x *botRun) actDuringAnAbsence(away, pause time.Duration, step func(i int, isBack bool) (more bool)) {
	x.T.Helper()
	end := x.beginAbsence()
	beatsAway := int(away / pause)
	each(pause, func(i int) bool {
		if time.Duration(i)*pause > away+wait.Patience {
			x.T.Fatal("the users are still at it")
		}
		if i == beatsAway {
			end()
		}
		isBack := len(x.records("ready")) > 1
		return step(i, isBack) || !isBack
	})
	x.ping("second")
	x.awaitIdle()
}
