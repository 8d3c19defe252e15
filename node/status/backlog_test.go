package status

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
)

// TestBacklogProblem: from half of the bound on the status names the handler, and what to
// do depends on whether its events are unfinished or given up.
func TestBacklogProblem(t *testing.T) {
	const mib = 1 << 20
	for name, c := range map[string]struct {
		b          api.Backlog
		code, hint string
	}{
		"small":                 {api.Backlog{Bytes: 49 * mib, Bound: 100 * mib}, "", ""},
		"no bound":              {api.Backlog{Bytes: 1000 * mib}, "", ""},
		"half":                  {api.Backlog{Bytes: 50 * mib, Bound: 100 * mib}, "backlog_grows", "handler_failed"},
		"half, of dead letters": {api.Backlog{Bytes: 60 * mib, DeadBytes: 40 * mib, Bound: 100 * mib}, "backlog_grows", "drop --all"},
		"full":                  {api.Backlog{Bytes: 100 * mib, Bound: 100 * mib}, "backlog_full", "handler_failed"},
		"not small enough yet":  {api.Backlog{Bytes: 80 * mib, Bound: 100 * mib, Paused: true}, "backlog_full", "handler_failed"},
		"large guilds come":     {api.Backlog{Bytes: 10 * mib, Bound: 100 * mib, Paused: true}, "", ""},
	} {
		c.b.Handler, c.b.Pending, c.b.DeadLetters = "save", 7, 3
		p := backlogProblem(&api.Bot{Name: "default", Backlog: c.b})
		if p.Code != c.code || !strings.Contains(p.Hint, c.hint) {
			t.Errorf("%s: %+v", name, p)
		}
		if p.Code != "" && !strings.Contains(p.Message, "handler save has the largest backlog: 7 unfinished events and 3 dead letters") {
			t.Errorf("%s: %s", name, p.Message)
		}
	}
}
