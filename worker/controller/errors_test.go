package controller

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/worker/link"
	"github.com/botnode/botnode/worker/protocol"
)

type errorLines []string

func (l *errorLines) Record(r *story.Record) {
	x := r.Runs[0]
	*l = append(*l, fmt.Sprintf("%d|%s|%s|%s|%d", r.Event.Pos, x.End, x.Crash, x.Stack.Own().Place(), x.Release))
}

func TestWhoseCrash(t *testing.T) {
	const calls, crash = "TypeError: x\n    at f (/srv/bot.js:3:1)\n", "exit status 1: TypeError: x|bot.js:3|7"
	const why, stopped = "exit status 1: earlier | TypeError: x", "1|stopped|||7"
	for name, c := range map[string]struct {
		heard link.Message
		end   protocol.Exited
		want  []string
	}{
		"of no event":     {end: protocol.Exited{Why: why}, want: []string{stopped, "0||" + crash}},
		"of a suspect":    {end: protocol.Exited{Why: why, Suspects: []uint64{1}}, want: []string{"1|stopped|" + crash}},
		"botnode's doing": {end: protocol.Exited{Why: why, Blameless: true}, want: []string{stopped}},
		"a lost node's":   {end: protocol.Exited{Why: why, WasRemoved: true}, want: []string{stopped}},
		"of a last run": {
			link.Message{Op: link.OpFinal, Event: 1, Exits: true},
			protocol.Exited{Why: why, Last: []uint64{1}}, []string{"1|failed|" + crash},
		},
		"none, but an error outside of events": {
			heard: link.Message{Op: link.OpError, Why: "x", Stack: calls},
			want:  []string{"0|failed||bot.js:3|7", stopped},
		},
	} {
		var got errorLines
		r := &runs{recorder: &got, errors: &got, release: 7, running: map[uint64]*run{}}
		r.begin(&fsm.Entry{Pos: 1}, 0, false)
		r.noteMessage(&c.heard)
		r.noteMessage(&link.Message{Op: link.OpEnded, Stack: calls})
		r.stop(time.Now(), c.end)
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
