//go:build workers && linux

package workers

import (
	"testing"
	"time"
)

func TestRemindersOfABacklogHoldNothingUp(t *testing.T) {
	t.Parallel()
	underBoth(t, kind{name: "reminders", program: "chores", flags: replayingAll(), long: true}, byKill,
		remindDuringARestart)
}

func remindDuringARestart(x *botRun) {
	const (
		gap    = 5 * time.Second // the longest time for which an event holds the next one up
		prompt = 3 * time.Second
	)
	reminders := []string{"unawaited", "awaited", "unawaited"}
	bringBack := x.takeAway()
	each(gap, func(i int) bool {
		if i < len(reminders) {
			x.write("!remind " + reminders[i])
		}
		return i < len(reminders)
	})
	bringBack()
	x.await("ready", 2)
	asked := time.Now()
	x.ping("new")
	waited := x.records("pinged")[1].at.Sub(asked)
	x.T.Logf("FIGURE a new command has waited %.2f s", waited.Seconds())
	if waited > prompt {
		x.T.Errorf("a new command has waited %v", waited)
	}
	if x.node != nil {
		x.wantNone(len(reminders)-len(x.records("reminds")), len(reminders), "reminders are lost")
	}
}
