package discordcheck

import (
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

func TestReportsTheOrderOfEventsAndResponses(t *testing.T) {
	for name, c := range map[string]struct {
		options sim.Options
		report  string
	}{
		"events first": {sim.Options{}, `^5 of 5 events came before their responses$`},
		"responses first": {
			sim.Options{Latency: time.Millisecond, SessionLag: 500 * time.Millisecond},
			`^0 of 5 events came before their responses, and the others up to \d+ms after`,
		},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			w := newWorld(t, c.options)
			w.options.ClickTimeout = 0
			w.must(w.run(t.Context()))
			got := w.results[slices.IndexFunc(w.results, func(r Result) bool { return r.Name == "event_order" })]
			if got.Outcome != Passed || !regexp.MustCompile(c.report).MatchString(got.Message) {
				t.Errorf("got %+v, want %s", got, c.report)
			}
		})
	}
}

// withholdEdits has Discord send no event of an edit during event_order.
func withholdEdits(w *world) {
	after("two_sessions", fault(sim.Fault{Kind: "withhold", Event: "MESSAGE_UPDATE", On: true}))(w)
	after("event_order", fault(sim.Fault{Kind: "withhold", Event: "MESSAGE_UPDATE"}))(w)
}
