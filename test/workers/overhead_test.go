//go:build workers && linux

package workers

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/goal"
)

// latency has the times from each message to the call of its listener, and to its answer.
type latency struct{ listener, answer []time.Duration }

func latencyOf(questions []question, calls *recording) latency {
	called := map[string]time.Time{}
	for _, c := range calls.read() {
		if _, arguments, _ := strings.Cut(c.text, "[["); c.kind == "message" {
			id, _, _ := strings.Cut(arguments, ",")
			called[strings.Trim(id, `"`)] = c.at
		}
	}
	var listener, answer []time.Duration
	for _, q := range questions {
		listener = append(listener, called[q.id.String()].Sub(q.at).Round(10*time.Microsecond))
		answer = append(answer, q.answers[0].At.Sub(q.at).Round(10*time.Microsecond))
	}
	return latency{listener, answer}
}

// Each bot has a Discord of its own, and both are measured at the same time. The latency includes the way through the
// cluster's log, and through the proxy, but no wait for other events: test/bench measures that.
func TestOverhead(t *testing.T) {
	skipMeasurementIfShort(t)
	inEachLibrary(t, func(t *testing.T, command []string) {
		// TestCostOfRunningOnce measures what the default adds to this.
		c := newCluster(newSite(t, 4), setup{command: command, oneHost: true, flags: []string{withReruns}})
		alone := newSite(t, 4)
		bot, calls := alone.direct("bot", command)
		c.OK("joe", "config", "set", "event_delay=off")
		c.serving()

		behind := c.messages()
		<-time.After(10 * time.Millisecond) // half the time between two messages, so that the bots take turns
		direct := alone.messages()
		stopBehind, stopDirect := c.changes(behind), alone.changes(direct)
		direct.served(20 * time.Second) // V8 has compiled what is hot
		first, w := len(direct.read()), c.active()
		var workerCPU, botCPU []time.Duration
		for range 5 {
			workerBefore, botBefore := cpuTime(w.pid), cpuTime(bot.PID())
			direct.served(10 * time.Second)
			workerCPU = append(workerCPU, cpuTime(w.pid)-workerBefore)
			botCPU = append(botCPU, cpuTime(bot.PID())-botBefore)
		}
		last := len(direct.read())
		stopBehind()
		stopDirect()
		behind.served(time.Second)

		with, without := behind.read()[first:last], direct.read()[first:last]
		c.Must(shown(with, 1))
		c.Must(shown(without, 1))
		slow, fast := latencyOf(with, c.calls), latencyOf(without, calls)
		t.Logf("FIGURE to the listener %v, directly %v", goal.Median(slow.listener), goal.Median(fast.listener))
		goal.AddsAtMost(t, "an answer; control: no botnode", 3*time.Millisecond, slow.answer, fast.answer)
		goal.TimesAtMost(t, "the bot's CPU time in 10 s; control: no botnode", 1.1, workerCPU, botCPU)
	})
}

// The program's own start is the time until its first answer when it connects directly.
func TestRestartAfterAKill(t *testing.T) {
	skipMeasurementIfShort(t)
	inEachLibrary(t, func(t *testing.T, command []string) {
		c, alone := newCluster(newSite(t, 4), setup{command: command, oneHost: true}), newSite(t, 4)
		c.serving()
		behind, direct := c.messages(), alone.messages()
		var restarts, starts []time.Duration
		for i := range *times {
			behind.served(5 * time.Second) // Discord's pause between two sessions
			w := c.active()
			killed := time.Now()
			c.Must(syscall.Kill(w.pid, syscall.SIGKILL))
			restarts = append(restarts, behind.firstAnswerSince(killed))
			started := time.Now()
			bot, _ := alone.direct(fmt.Sprint("bot", i), command)
			starts = append(starts, direct.firstAnswerSince(started))
			c.Must(syscall.Kill(bot.PID(), syscall.SIGKILL))
		}
		goal.AddsAtMost(t, "the next answer; control: a start without botnode", 300*time.Millisecond, restarts, starts)
		c.finishAfterAbsences(behind)
	})
}

// firstAnswerSince returns how long it takes until a question that was asked since then is answered.
func (l *load) firstAnswerSince(then time.Time) time.Duration {
	l.served(0)
	first := time.Since(then)
	for _, q := range l.read() {
		if q.at.After(then) && len(q.answers) > 0 {
			first = min(first, q.answers[0].At.Sub(then))
		}
	}
	return first.Round(time.Millisecond)
}
