//go:build workers && linux

package workers

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/goal"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// The two bots take turns, and no other test runs beside this one: a start takes as long as the processors let it.
func TestPlannedRestartMissesLittleMoreThanAPlainOne(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: it needs a quiet machine")
	}
	const restarts, allowed = 5, 500 * time.Millisecond
	useRateLimits(t)
	inEachLibrary(t, func(t *testing.T, command []string) {
		command = withProgram(command, "community")
		plain := newBotRun(t, kind{name: "missed"}, command, byDeploy, false)
		worker := &botRun{site: newSite(t, 4), how: byDeploy}
		worker.startNodes(setup{command: command})
		worker.await("ready", 1)
		worker.awaitNextLogin()
		wait.For(t, "the cluster is well", worker.node.well)
		worker.ping("first")
		var without, with []time.Duration
		for range restarts {
			without = append(without, plain.missedInARestart())
			with = append(with, worker.missedInARestart())
		}
		t.Logf("FIGURE a restart misses the messages of %v, and under a plain supervisor of %v", with, without)
		goal.AddsAtMost(t, "the missed time; control: a plain supervisor", allowed, with, without)
		if added := goal.Median(with) - goal.Median(without); added > allowed {
			t.Errorf("a restart misses events for %v longer, and %v are allowed", added, allowed)
		}
	})
}

// missedInARestart has a member write all through a restart, and returns for how long no listener got his messages.
func (x *botRun) missedInARestart() time.Duration {
	x.T.Helper()
	const perSecond = 50
	first := x.orders
	stop := x.repeat(perSecond, func(int) error {
		x.orders++
		_, err := x.say(sim.Say{Channel: x.channels[1], Content: fmt.Sprint("line ", x.orders)})
		return err
	})
	// A process that has just started would count as a failed start, or still be busy with it.
	x.await("line", len(x.records("line"))+2*perSecond)
	x.beginUsualDeploy()
	x.awaitNextLogin()
	x.await("line", len(x.records("line"))+perSecond)
	stop()
	wait.Until(x.T, "the last message has arrived", func() bool {
		return slices.Contains(x.recordedWords("line"), fmt.Sprint(x.orders))
	})
	got := x.recordedWords("line")
	missed := 0
	for n := first + 1; n <= x.orders; n++ {
		if !slices.Contains(got, fmt.Sprint(n)) {
			missed++
		}
	}
	return time.Duration(missed) * time.Second / perSecond
}
