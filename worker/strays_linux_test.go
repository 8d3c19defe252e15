package worker

import (
	"testing"

	"github.com/botnode/botnode/worker/link"
)

// detached prints its id from a session of its own.
const detached = `setsid sh -c 'echo $$; sleep 300 & wait'`

func TestStraysShareTheirCopysFate(t *testing.T) {
	for name, script := range map[string]string{
		"an orphan":                 `(` + detached + ` &); exec sleep 300`,
		"a child with no variables": `env -i PATH="$PATH" ` + detached + ` & wait`,
	} {
		t.Run(name, func(t *testing.T) {
			b := newBed(t, script)
			l := b.started()
			first := b.line()
			l.start(2)
			second := b.line()
			l.send(link.Message{Op: link.OpStop, Copy: 1})
			l.expect(link.OpEnded)
			assertAre(t, first, dead)
			assertAre(t, second, running)
			l.beat(false)
			become(t, second, paused)
			l.beat(true)
			become(t, second, running)
		})
	}
}

// A restart command spawns a successor and exits. The supervisor starts one too.
func TestStraysEndWhenTheProgramExits(t *testing.T) {
	b := newBed(t, `(`+detached+` &) | head -n 1`)
	b.started().expect(link.OpEnded)
	assertAre(t, b.line(), dead)
}

func TestStraysAreLeftToTheirLauncherFirst(t *testing.T) {
	b := newBed(t, `trap 'kill -USR1 $!; wait; exit' TERM
		setsid sh -c 'trap "echo saved; exit" USR1; echo up; while :; do sleep 0.05; done' & wait`)
	l := b.started()
	b.line()
	l.send(link.Message{Op: link.OpStop, Copy: 1})
	if got := b.line(); got != "saved" {
		t.Error(got)
	}
}
