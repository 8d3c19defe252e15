package controller

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/errpattern"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/worker/link"
)

func TestASurvivedErrorIsNoCauseOfACrash(t *testing.T) {
	const here, there = "\n    at f (/srv/bot.js:3:1)\n", "\n    at g (/srv/bot.js:9:1)\n"
	const exit, tick = "exit status 1", "Error: tick 8"
	for name, c := range map[string]struct {
		op           string
		after        time.Duration
		quoted, tail string
		want         string
		keepsStack   bool
	}{
		"a timer's":         {link.OpBackground, 0, tick + " | " + tick, tick + here, exit, false},
		"a line follows it": {link.OpBackground, 0, tick + " | bye", tick + here + "bye\n", exit + ": bye", false},
		"another follows":   {link.OpBackground, 0, tick + " | Error: x", "Error: x" + here, exit + ": Error: x", true},
		"in another place":  {link.OpBackground, 0, tick, tick + there, exit + ": " + tick, true},
		"a listener's":      {link.OpCaught, time.Second, tick, tick + here, exit, false},
		"the same just now": {link.OpCaught, 0, tick, tick + here, exit + ": " + tick, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := &runs{recorder: &errorLines{}, running: map[uint64]*run{}}
			r.begin(&fsm.Entry{Pos: 1}, 0, false)
			heard := link.Message{Op: c.op, Event: 1, Why: "Error: tick 7", Stack: "Error" + here}
			r.noteMessage(&heard)
			r.done(1, 0)
			time.Sleep(c.after)
			m := link.Message{Op: link.OpEnded, Why: exit + ": " + c.quoted, Stack: c.tail}
			r.correctEnd(&m)
			if m.Why != c.want || (m.Stack != "") != c.keepsStack {
				t.Errorf("%s: %q with the stack %q", name, m.Why, m.Stack)
			}
		})
	}
}

func TestAnExceptionForLackOfMemoryIsCalledSo(t *testing.T) {
	for quoted, want := range map[string]bool{
		"MemoryError": true,
		"earlier | numpy._core._exceptions._ArrayMemoryError: Unable to allocate 8 TiB":    true,
		"Error [ERR_WORKER_OUT_OF_MEMORY]: Worker terminated due to reaching memory limit": true,

		"MemoryError | KeyError: 1": false,
		"KeyError: MemoryError":     false,
	} {
		m := link.Message{Why: "exit status 1: " + quoted}
		(*runs)(nil).correctEnd(&m)
		if got := m.Why[:len(errpattern.OutOfMemory)] == errpattern.OutOfMemory; got != want {
			t.Errorf("%s: %s", quoted, m.Why)
		}
	}
}

type requestCounts chan [2]int

func (c requestCounts) Record(r *story.Record) {
	c <- [2]int{len(r.Runs[0].Requests), len(r.Runs[0].Caught)}
}

func TestARefusalAndItsPrintedErrorAreOneRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		records := make(requestCounts, 10)
		r := &runs{errors: records}
		r.noteBackgroundRequest(story.Request{Status: 403, Code: 50013})
		r.noteBackgroundRequest(story.Request{Status: 404, Code: 10003})
		r.noteMessage(&link.Message{Op: link.OpBackground, Why: "DiscordAPIError[10003]: Unknown Channel"})
		time.Sleep(2 * refusalWait)
		if got := [][2]int{<-records, <-records}; !slices.Equal(got, [][2]int{{1, 1}, {1, 0}}) || len(records) > 0 {
			t.Errorf("requests and errors: %v, and %d more records", got, len(records))
		}
	})
}
