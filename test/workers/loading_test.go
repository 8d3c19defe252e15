//go:build workers && linux

package workers

import (
	"cmp"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/goal"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// together runs subtests at the same time, in every form. It is for bots that mostly wait.
func together(t *testing.T, subtests ...subtest) {
	var wg sync.WaitGroup
	for _, s := range subtests {
		wg.Go(func() { t.Run(s.name, s.run) })
	}
	wg.Wait()
}

// underBoth plays the same with a bot of starts.js or starts.py under a plain supervisor and under botnode, in each
// library. The plain supervisor has to meet the same bounds, which shows that they ask for nothing more than it gives.
func underBoth(t *testing.T, k kind, how string, play func(*botRun)) {
	useRateLimits(t)
	t.Run(k.name, func(t *testing.T) {
		if k.long && testing.Short() {
			t.Skip("long form: the short form has too little time for it")
		}
		t.Parallel()
		in := func(lib library) subtest {
			return subtest{lib.name, func(t *testing.T) {
				command := withProgram(lib.command(t), cmp.Or(k.program, "starts"))
				together(t,
					subtest{"plain", func(t *testing.T) { play(newBotRun(t, k, command, how, false)) }},
					subtest{"botnode", func(t *testing.T) { play(newBotRun(t, k, command, how, true)) }},
				)
			}}
		}
		if testing.Short() {
			together(t, in(discordJS), in(discordPy))
			return
		}
		// The long form has busy bots, which would take the processors from each other.
		together(t, in(discordJS))
		together(t, in(discordPy))
	})
}

// takeAway ends the bot's process, and returns when the next one has started. That one logs in after bringBack.
func (x *botRun) takeAway() (bringBack func()) {
	x.T.Helper()
	bringBack = x.hold("start")
	x.beginRestart()
	x.await("started", 2)
	return bringBack
}

// The bots load their accounts in the ready listener, within 2 s. The last account is lee's.
func TestNoWrongBalanceWhileTheBotLoads(t *testing.T) {
	t.Parallel()
	underBoth(t, kind{name: "while-running"}, byKill, askDuringTheStart("a timer"))
	underBoth(t, kind{name: "while-more", long: true}, byKill, askDuringTheStart("a timer"))
	underBoth(t, kind{name: "requests", long: true}, byKill, askDuringTheStart("requests to Discord"))
}

// askDuringTheStart also checks that `botnode logs` says what the start has waited for.
func askDuringTheStart(waitedFor string) func(*botRun) {
	return func(x *botRun) {
		bringBack := x.takeAway()
		x.useAs(0, x.channels[0], sim.Interact{Name: "balance", Options: textOption("user", "lee")})
		bringBack()
		x.awaitRestart()
		if x.node != nil { // a plain supervisor loses the question
			x.awaitMessage("balance ")
		}
		wrong := len(x.Visible("balance ")) - len(x.Visible("balance 1000"))
		x.T.Logf("FIGURE %d wrong balances", wrong)
		if wrong > 0 {
			x.T.Fatalf("the user was told %q", x.Visible("balance ")[0].Content)
		}
		if x.node != nil {
			x.node.awaitLogLine("botnode: events waited ", waitedFor)
		}
	}
}

func TestFirstFormOpensWhileTheBotLoads(t *testing.T) {
	t.Parallel()
	underBoth(t, kind{name: "long-load", long: true}, byKill, func(x *botRun) {
		x.beginRestart()
		x.await("ready", 2)
		command := x.useAs(0, x.channels[0], sim.Interact{Name: "apply"})
		x.awaitFailureOrAnswer(command)
		isItsForm := func(s sim.Shown) bool { return s.Interaction == command && s.Kind == sim.ShownModal }
		if !slices.ContainsFunc(x.Sim.Ledger().ShownFrom(0), isItsForm) {
			x.T.Error("the form hasn't opened")
		}
		x.awaitRestart()
	})
}

// awaitLogLine waits until `botnode logs` has a line in which a text follows a beginning.
func (c *cluster) awaitLogLine(beginning, text string) {
	c.T.Helper()
	line := regexp.MustCompile(regexp.QuoteMeta(beginning) + ".*" + regexp.QuoteMeta(text))
	wait.For(c.T, "the logs have "+line.String(), func() error {
		logs := c.OK(c.living(), "logs")
		return wait.That(line.MatchString(logs), "they are:\n%s", logs)
	})
}

// The ready listeners load nothing, but leave a timer of 15 or 20 s.
func TestTimersDontDelayTheFirstAnswer(t *testing.T) {
	t.Parallel()
	underBoth(t, kind{name: "log-timer"}, byKill, timeTheFirstAnswer)
	underBoth(t, kind{name: "abort-timer", long: true}, byKill, timeTheFirstAnswer)
	underBoth(t, kind{name: "long-sleeps", long: true}, byKill, timeTheFirstAnswer)
}

func timeTheFirstAnswer(x *botRun) {
	x.beginRestart()
	x.await("ready", 2)
	x.useAs(0, x.channels[0], sim.Interact{Name: "balance", Options: textOption("user", "lee")})
	x.awaitMessage("balance ")
	x.awaitRestart()
	silence := x.Visible("balance ")[0].At.Sub(x.records("ready")[1].at)
	goal.AtMost(x.T, "from ready to the first answer", time.Second, []time.Duration{silence}, nil)
	const waitForTimers = 2 * time.Second // of a start that takes them for loading
	if silence >= waitForTimers {
		x.T.Errorf("the bot was silent for %v, so its commands have waited for a timer", silence)
	}
}
