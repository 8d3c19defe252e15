//go:build workers && linux

package workers

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// This file has the harms of the bots in catchup.js and catchup.py: what a restart does to the events that are sent
// after the new process has logged in.

// longestWait is how long a new event may wait for a backlog.
const longestWait = 3 * time.Second

// chatDuringTheLoad has one member post six scam links, and another use six commands without a prefix, while the ready
// listener fetches for 15 s. It counts those that the bot hasn't dealt with by then.
func chatDuringTheLoad(x *botRun) int {
	const uses, gap = 6, 1500 * time.Millisecond
	endLoad := x.hold("load")
	x.beginRestart()
	x.await("ready", 2)
	loadEnds := time.Now().Add(15 * time.Second)
	scammer := x.user(1, x.channels[0])
	beggar := x.user(2, x.channels[0])
	each(gap, func(i int) bool {
		x.sayAs(scammer, "scam link")
		x.sayAs(beggar, "pls beg")
		return i+1 < uses
	})
	missing := func() int { return 2*uses - len(x.records("deleted")) - len(x.Visible("coins")) }
	wait.Until(x.T, "the load is over", func() bool { return missing() == 0 || time.Now().After(loadEnds) })
	missed := missing()
	endLoad()
	x.awaitRestart()
	return missed
}

// askAllTheTime has a member ask a question every 2.5 s, two of them in a restart of about 4 s. It counts the later
// ones that begin late, or never.
func askAllTheTime(x *botRun) (late int) {
	const questions, gap = 12, 2500 * time.Millisecond
	user := x.user(1, x.channels[0])
	bringBack := x.takeAway()
	var askedAt []time.Time
	defer time.AfterFunc(3500*time.Millisecond, bringBack).Stop()
	each(gap, func(i int) bool {
		askedAt = append(askedAt, time.Now())
		x.sayAs(user, fmt.Sprint("question ", i))
		return i+1 < questions
	})
	x.awaitRestart()
	begins := x.begins()
	var longest time.Duration
	for i, at := range askedAt {
		if at.Before(x.records("ready")[1].at) {
			continue
		}
		times := begins[strconv.Itoa(i)]
		if len(times) == 0 || times[0].Sub(at) > longestWait {
			late++
		}
		if len(times) > 0 {
			longest = max(longest, times[0].Sub(at))
		}
	}
	x.T.Logf("FIGURE a new question has waited %.1f s at most", longest.Seconds())
	return late
}

// payDuringARestart has five commands wait, and reports whether a new one waits long behind them.
func payDuringARestart(x *botRun) int {
	bringBack := x.takeAway()
	each(2500*time.Millisecond, func(i int) bool {
		channel := x.channels[i+1] // each stays below its rate limit
		x.made(x.say(sim.Say{Channel: channel, Content: "!pay"}))
		return i < 4
	})
	bringBack()
	return x.countLateFirstAnswer()
}

func restartAndAsk(x *botRun) int {
	x.beginRestart()
	return x.countLateFirstAnswer()
}

// countLateFirstAnswer returns 1 if a command that is sent at the new process's login waits long.
func (x *botRun) countLateFirstAnswer() int {
	x.awaitRestart()
	waited := x.Visible("pong second")[0].At.Sub(x.records("ready")[1].at)
	x.T.Logf("FIGURE the first new command is answered after %.1f s", waited.Seconds())
	if waited > longestWait {
		return 1
	}
	return 0
}

// killAfterAClick counts the signs that a finished click was taken for interrupted.
func killAfterAClick(x *botRun) (wrong int) {
	x.write("!menu")
	x.awaitMessage("menu")
	_, err := x.Sim.Interact(clickOn(x.channels[0], x.Visible("menu")[0].ID, "next"))
	x.Must(err)
	x.await("clicked", 1)
	x.ping("clicked")
	clickedAt := time.Now()
	wait.Until(x.T, "the listeners have reported", func() bool { return time.Since(clickedAt) > time.Second })
	x.restart()
	if x.node != nil {
		w, err := x.node.worker()
		x.Must(err)
		wrong = int(w.Interrupted)
	}
	return wrong + len(x.Visible(deferral.Interrupted.DefaultText()))
}

// expireInAnOutage counts the expired interactions that `botnode errors` lacks. A plain supervisor has no such list.
func expireInAnOutage(x *botRun) int {
	const autocompletion, form = 4, 5
	x.write("!menu")
	x.awaitMessage("menu")
	click := clickOn(x.channels[0], x.Visible("menu")[0].ID, "next")
	uses := slices.Repeat([]sim.Interact{
		click, click, {Name: "x"}, {Type: form, Data: click.Data}, {Type: autocompletion, Name: "x"},
	}, 3)
	bringBack := x.takeAway()
	for _, use := range uses {
		use.Channel = x.channels[0]
		_, err := x.Sim.Interact(use)
		x.Must(err)
	}
	expiresAt := time.Now().Add(deferral.AnswerWindow)
	wait.Until(x.T, "they have expired", func() bool { return time.Now().After(expiresAt) })
	bringBack()
	x.awaitRestart()
	if x.node == nil {
		return 0
	}
	unlisted := 0
	_ = wait.Try(10*time.Second, func() error { // the caller reports the missing ones
		groups, err := x.Client("joe").Errors(x.T.Context(), "")
		x.Must(err)
		unlisted = len(uses)
		for _, g := range groups {
			if g.Kind == api.ErrorUnanswered {
				unlisted -= g.Count
			}
		}
		return wait.That(unlisted == 0, "not yet")
	})
	return max(unlisted, -unlisted)
}
