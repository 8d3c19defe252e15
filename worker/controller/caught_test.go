package controller

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/redact"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/worker/link"
	"github.com/botnode/botnode/worker/protocol"
)

// caughtLines writes each record as "WHERE POSITION END THROWN [CAUGHT...]".
type caughtLines struct {
	where string
	lines *[]string
}

func (l caughtLines) Record(r *story.Record) {
	x := r.Runs[0]
	var caught []string
	for _, c := range x.Caught {
		caught = append(caught, c.Text)
	}
	*l.lines = append(*l.lines, fmt.Sprintf("%s %d %s %s%v", l.where, r.Event.Pos, x.End, x.Err, caught))
}

// play has a copy do some steps for the event at position 1, and returns the records.
func play(steps string) (lines []string) {
	entry := &fsm.Entry{Pos: 1}
	r := &runs{
		recorder: caughtLines{"story", &lines}, errors: caughtLines{"list", &lines}, running: map[uint64]*run{},
		recentEvent: func(uint64) *fsm.Entry { return entry }, hide: redact.New([]string{"hunter22"}),
	}
	r.begin(entry, 0, false)
	for step := range strings.SplitSeq(steps, ", ") {
		switch verb, texts, _ := strings.Cut(step, " "); verb {
		case link.OpCaught, link.OpError:
			for text := range strings.FieldsSeq(texts) {
				r.noteMessage(&link.Message{Op: verb, Event: 1, Why: text})
			}
		case "done":
			r.done(1, 0)
		case "wait":
			time.Sleep(lateRepeatWindow)
		case "expire":
			entry = nil
		case "refuse":
			r.refusedRequest.Store(true)
		case "crash":
			r.noteMessage(&link.Message{Op: link.OpEnded, Stack: texts + "\n    at f (/srv/bot.js:3:1)\n"})
			r.stop(time.Now(), protocol.Exited{Why: "exit", Suspects: []uint64{1}})
		}
	}
	return lines
}

func TestACaughtErrorCountsOnce(t *testing.T) {
	const done = "story 1 done []"
	for steps, want := range map[string][]string{
		"caught a b a, done":                  {"story 1 done [a b]"},
		"caught hunter22, done":               {"story 1 done [" + redact.Hidden + "]"},
		"caught a b, error a, caught a, done": {"story 1 failed a[b]"},
		"error a b, caught b, done":           {"list 1 failed b[]", "story 1 failed a[]"},
		"caught a b c d e f, done":            {"list 1 late [f]", "story 1 done [a b c d e]"},
		"refuse, caught a, done":              {done},
		"caught Error a, crash Error":         {"story 1 stopped the worker's process ended: exit[a]"},

		"done, caught a a, error a":      {done, "story 1 late [a]"},
		"done, error a a, caught a":      {done, "list 0 failed a[]", "list 0 failed a[]"},
		"done, caught a, wait, caught a": {done, "story 1 late [a]", "story 1 late [a]"},
		"done, expire, caught a":         {done, "list 0 late [a]"},
		"done, caught a b c d e f": {
			done, "story 1 late [a]", "story 1 late [b]", "story 1 late [c]", "story 1 late [d]", "story 1 late [e]",
			"list 1 late [f]",
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			if got := play(steps); !slices.Equal(got, want) {
				t.Errorf("%s: got %q, want %q", steps, got, want)
			}
		})
	}
}
