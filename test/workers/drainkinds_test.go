//go:build workers && linux

package workers

import (
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// This file has the harms of the bots in drains.js and drains.py: what the old process does between the order of a
// deploy and its signal. The deploys wait for a quiet moment, and have the default drain timeout.

const (
	defaultDrain = 30 * time.Second
	// promptDrain is below both the drain timeout and the least wait after the use of a menu.
	promptDrain = 25 * time.Second
	// longestDeafness is how long before its signal a process may miss events.
	longestDeafness = 500 * time.Millisecond
)

var drainKinds = []kind{
	drainKind("slow-answers", deployAmongAnswers, "answers cut off, double payments and missed chat"),
	drainKind("stop-buttons", deployAmongAnswers, "answers cut off, double payments and missed chat"),
	drainKind("ticket-timers", deployAfterClosing, "messages of a closed ticket that stay"),
	drainKind("autocompletion", deployWhileTyping, "processes"),
}

func drainKind(name string, harm func(*botRun) int, counts string) kind {
	flags := []string{"--worker-drain-timeout", defaultDrain.String()}
	return kind{name: name, stops: onlyDeploy, harm: harm, counts: counts, flags: flags, program: "drains", long: true}
}

// deployPromptly replaces the process as a deploy without flags does, and returns when the old process was signalled.
func (x *botRun) deployPromptly() (signalledAt time.Time) {
	x.T.Helper()
	orderedAt := time.Now()
	if x.node == nil {
		x.beginRestart()
	} else {
		_, err := x.Client("joe").Worker().Restart(x.T.Context())
		x.Must(err)
	}
	wait.Within(x.T, "the old process is signalled", 4*time.Minute, func() error {
		return wait.That(len(x.records("signalled")) > 0, "not yet")
	})
	signalledAt = x.records("signalled")[0].at
	took := signalledAt.Sub(orderedAt)
	x.T.Logf("FIGURE the signal came %.1f s after the order", took.Seconds())
	if took > promptDrain {
		x.T.Errorf("the old process has stayed for %v", took)
	}
	x.awaitRestart()
	return signalledAt
}

// chatSteadily has ten messages written each second. Its result ends that, and returns when each was written.
func (x *botRun) chatSteadily() (end func() []time.Time) {
	var writtenAt []time.Time
	stop := x.repeat(10, func(i int) error {
		_, err := x.say(sim.Say{Channel: x.channels[0], Content: fmt.Sprint("chat ", i)})
		writtenAt = append(writtenAt, time.Now())
		return err
	})
	x.await("chat", 1)
	return func() []time.Time {
		stop()
		return writtenAt
	}
}

// askAndPaySteadily has a question asked, and a payment made, every 2 s. A payer repeats what shows no reaction.
func (x *botRun) askAndPaySteadily() (end func()) {
	var payers sync.WaitGroup
	stop := x.repeat(1, func(i int) error {
		if i%2 == 0 {
			_, err := x.say(sim.Say{Channel: x.channels[1], Content: "!ask"})
			return err
		}
		payers.Go(func() {
			each(4*time.Second, func(int) bool {
				if len(x.Visible(fmt.Sprint("paid ", i, "."))) > 0 || x.T.Context().Err() != nil {
					return false
				}
				_, err := x.say(sim.Say{Channel: x.channels[2+i/2%2], Content: fmt.Sprint("!pay ", i)})
				return err == nil
			})
		})
		return nil
	})
	return func() {
		stop()
		payers.Wait()
	}
}

// deployAmongAnswers deploys a bot that always works on two or three answers of 5 s.
func deployAmongAnswers(x *botRun) int {
	endChat := x.chatSteadily()
	endCommands := x.askAndPaySteadily()
	x.await("asked", 4)
	signalledAt := x.deployPromptly()
	endCommands()
	missed := x.countMissedChat(endChat(), signalledAt)

	var cutOff []string
	for i, id := range x.recordedWords("asked") {
		if x.records("asked")[i].pid == x.pid && !slices.Contains(x.recordedWords("answered"), id) {
			cutOff = append(cutOff, id)
		}
	}
	if x.node != nil {
		x.wantListedAsInterrupted(cutOff)
	}
	charges := x.recordedWords("charge")
	slices.Sort(charges)
	double := len(charges) - len(slices.Compact(charges))
	x.T.Logf("FIGURE %d answers cut off, %d double payments, %d messages missed", len(cutOff), double, missed)
	if double+missed > 0 && x.node != nil {
		x.T.Error("the old process hasn't taken events until its signal")
	}
	return len(cutOff) + double + missed
}

func (x *botRun) wantListedAsInterrupted(messages []string) {
	for _, id := range messages {
		wait.For(x.T, "why says it", func() error { return x.node.says("the event was interrupted", "why", id) })
		wait.For(x.T, "errors has it", func() error { return x.node.says("botnode stopped or replaced it", "errors") })
	}
}

// countMissedChat counts the messages from well before the signal that the old process hasn't handled.
func (x *botRun) countMissedChat(writtenAt []time.Time, signalledAt time.Time) (missed int) {
	var last, first time.Time // of the old process, and of the new one
	handled := map[string]bool{}
	for i, id := range x.recordedWords("chat") {
		if c := x.records("chat")[i]; c.pid == x.pid {
			handled[id] = true
			last = c.at
		} else if first.IsZero() {
			first = c.at
		}
	}
	x.T.Logf("FIGURE from the last message: %d ms to the signal, %d ms to the next start, %d ms to its first message",
		signalledAt.Sub(last).Milliseconds(), x.records("started")[1].at.Sub(last).Milliseconds(),
		first.Sub(last).Milliseconds())
	for i, at := range writtenAt {
		if signalledAt.Sub(at) > longestDeafness && !handled[strconv.Itoa(i)] {
			missed++
		}
	}
	return missed
}

// deployAfterClosing deploys when a ticket has just been closed, while each message of the chat starts a cooldown.
func deployAfterClosing(x *botRun) int {
	endChat := x.chatSteadily()
	x.made(x.say(sim.Say{Channel: x.channels[1], Content: "!close"}))
	x.await("closed", 1)
	signalledAt := x.deployPromptly()
	missed := x.countMissedChat(endChat(), signalledAt)
	left := len(x.Visible("closing")) - len(x.records("deleted"))
	if left+missed > 0 && x.node != nil {
		x.T.Errorf("%d timers haven't run, and %d messages were missed", left, missed)
	}
	return left
}

func deployWhileTyping(x *botRun) int {
	stop := x.repeat(2, func(i int) error {
		option := map[string]any{"name": "query", "type": 3, "value": strconv.Itoa(i), "focused": true}
		typing := sim.Interact{Type: 4, Channel: x.channels[0], Name: "search", Options: []map[string]any{option}}
		_, err := x.Sim.Interact(typing)
		return err
	})
	defer stop()
	x.await("completed", 3)
	if orderedAt := time.Now(); x.deployPromptly().Sub(orderedAt) > 5*time.Second {
		x.T.Error("the deploy has waited for a user who types")
	}
	return len(x.records("started"))
}
