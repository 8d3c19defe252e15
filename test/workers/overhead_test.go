//go:build workers && linux

package workers

import (
	"strings"
	"testing"
	"time"
)

// What a worker may cost, beside the same bot connected directly.
const (
	maxAddedLatency = 3 * time.Millisecond
	maxCPURatio     = 1.1
)

// latency is the median time from a message to the call of its listener, and to its answer.
type latency struct{ listener, answer time.Duration }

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
	return latency{median(listener), median(answer)}
}

// Each bot has a Discord of its own, and both are measured at the same time. The latency includes the way through the
// cluster's log, and through the proxy, but no wait for other events: `make bench` measures that.
func TestOverhead(t *testing.T) {
	if !long() {
		t.Skip("long form: it measures, on a quiet machine; `make workers` runs it")
	}
	inEachLibrary(t, func(t *testing.T, command []string) {
		c, alone := newCluster(newSite(t, 4), setup{command: command, oneHost: true}), newSite(t, 4)
		bot, calls := alone.direct("bot", command)
		c.OK("joe", "config", "set", "event_delay=off")
		c.serving()

		behind := c.messages()
		<-time.After(10 * time.Millisecond) // half the time between two messages, so that the bots take turns
		direct := alone.messages()
		stopBehind, stopDirect := c.changes(behind), alone.changes(direct)
		direct.served(20 * time.Second) // V8 has compiled what is hot
		first, w := len(direct.read()), c.active()
		var ratios []float64
		for range 5 {
			workerBefore, botBefore := cpuTime(w.pid), cpuTime(bot.PID())
			direct.served(10 * time.Second)
			ratios = append(ratios, float64(cpuTime(w.pid)-workerBefore)/float64(cpuTime(bot.PID())-botBefore))
		}
		last := len(direct.read())
		stopBehind()
		stopDirect()
		behind.served(time.Second)

		with, without := behind.read()[first:last], direct.read()[first:last]
		c.Must(shown(with, 1))
		c.Must(shown(without, 1))
		slow, fast := latencyOf(with, c.calls), latencyOf(without, calls)
		t.Logf("FIGURE to the listener %v, directly %v; to the answer %v, directly %v; CPU %.2f times as much, of %.2f",
			slow.listener, fast.listener, slow.answer, fast.answer, median(ratios), ratios)
		if slow.answer-fast.answer > maxAddedLatency || median(ratios) > maxCPURatio {
			t.Errorf("want at most %v more, and %v times the CPU", maxAddedLatency, maxCPURatio)
		}
	})
}
