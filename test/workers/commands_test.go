//go:build workers && linux

package workers

import (
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/goal"
)

// standbySilence is the longest time without an answer that a standby should leave.
const standbySilence = 300 * time.Millisecond

// score is what became of the commands of some outages.
type score struct {
	asked, failed, doubled int
	// cutShort counts the commands that lack their follow-up, and whose users have seen the edit or the notice.
	cutShort int
	slowest  time.Duration // to the deferral
}

// add counts a command. It has to be deferred in time, and to show its edit and its follow-up.
func (s *score) add(q question, r sim.InteractionRecord) {
	count := map[string]int{}
	for _, p := range q.answers {
		count[p.Content]++
	}
	s.asked++
	isToldOnce := len(q.answers) == 1 && (count["edit"] == 1 || isNotice(q.answers[0]))
	switch {
	case r.Acked && isToldOnce:
		s.cutShort++
	case !r.Acked || count["edit"] == 0 || count["follow-up"] == 0:
		s.failed++
	case len(q.answers) > 2:
		s.doubled++
	}
	if r.Acked {
		s.slowest = max(s.slowest, r.Answered.Sub(r.At).Round(time.Millisecond))
	}
}

// scoreOf counts the commands that were open during outages. It reads the ledger's records in the questions' order.
func scoreOf(questions []question, records []sim.InteractionRecord, outages []outage) (s score) {
	for i, q := range questions {
		if slices.ContainsFunc(outages, func(o outage) bool { return o.hits(q) }) {
			s.add(q, records[i])
		}
	}
	return s
}

// Discord allows three seconds for a deferral, so no other test runs beside this one, and its clusters run one after
// the other: three at once overload two cores.
func TestCommands(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: Discord's three seconds for a deferral need a quiet machine")
	}
	inEachLibrary(t, func(t *testing.T, command []string) {
		underEachPolicy(t, func(t *testing.T, flags []string) {
			var alone map[string][]time.Duration
			t.Run("alone", func(t *testing.T) { alone = testCommands(t, setup{command: command, flags: flags}) })
			withStandby := func(t *testing.T, flags []string, quick ...stop) {
				silent := testCommands(t, setup{command: command, standby: true, flags: flags})
				for _, s := range quick {
					if isChosen(s.name) {
						what := "silence at " + s.name + "; control: no standby"
						goal.AtMost(t, what, standbySilence, silent[s.name], alone[s.name])
					}
				}
			}
			// A standby has the old code, so a deploy pauses the bot unless its processes overlap.
			t.Run("standby", func(t *testing.T) { withStandby(t, flags, killWorker, killNode) })
			t.Run("standby-with-overlap", func(t *testing.T) {
				withStandby(t, append(flags, workerOverlap), killWorker, deploy, killNode)
			})
		})
	})
}

// testCommands returns the silences of each kind of stop, by its name.
func testCommands(t *testing.T, o setup) map[string][]time.Duration {
	c := newCluster(newSite(t, 4), o)
	c.serving()
	l := c.commands(20, "work")
	l.served(0)
	outages := c.disturb(l, killWorker, deploy, killNode)
	asked := len(l.read())
	l.served(2 * time.Second)
	l.stop()

	questions, records := l.read()[:asked], c.Sim.Ledger().Interactions()
	c.fillPlaceholders(questions)
	var deferrals []time.Time
	for _, r := range records {
		if r.Acked {
			deferrals = append(deferrals, r.Answered)
		}
	}
	silent := map[string][]time.Duration{}
	for _, group := range byStop(outages) {
		kind, s := group[0].stop, scoreOf(questions, records, group)
		typical, longest := silences(group, deferrals)
		t.Logf("FIGURE %-11s %d times: of %d commands %d failed, %d were cut short, %d have two follow-ups; "+
			"slowest %v; silent for %v, at most %v",
			kind.name, len(group), s.asked, s.failed, s.cutShort, s.doubled, s.slowest, typical, longest)
		if c.hasReruns() || kind.planned {
			s.failed += s.cutShort
		} else if n := interruptedBy(group); s.cutShort > n {
			t.Errorf("%s: %d commands were cut short, and %d events interrupted", kind.name, s.cutShort, n)
		}
		if s.failed > 0 && (kind.planned || o.standby) {
			t.Errorf("%s: %d commands have failed", kind.name, s.failed)
		}
		if mayDouble := kind.losesNode() && c.hasReruns(); s.doubled > 0 && !mayDouble {
			t.Errorf("%s: %d follow-ups are shown twice", kind.name, s.doubled)
		}
		for _, outage := range group {
			silent[kind.name] = append(silent[kind.name], outage.silence(deferrals))
		}
	}
	return silent
}
