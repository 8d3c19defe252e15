package controller

import (
	"strings"
	"time"

	"github.com/botnode/botnode/internal/bundle"
	"github.com/botnode/botnode/internal/errpattern"
	"github.com/botnode/botnode/internal/stack"
	"github.com/botnode/botnode/internal/story"
	"github.com/botnode/botnode/worker/link"
	"github.com/botnode/botnode/worker/protocol"
)

// The list of errors reads the stories of finished events. This file reports what those don't tell: why a
// process has crashed, and errors outside of a run or beside its first.

// maxStack bounds the bytes in which a stack is looked for.
const maxStack = 32 << 10

// errorText shortens an error. The node doesn't know the program's secrets, only their shapes.
func errorText(text string) string {
	hidden := bundle.Redact([]byte(text), nil)
	return string(hidden[:min(len(hidden), maxError)])
}

// list reports an error to the list alone. The event may be zero.
func (r *runs) list(e story.Event, run story.Run) {
	if r.errors == nil {
		return
	}
	e.Bot = r.bot
	run.Handler = r.handler
	run.Release = r.release
	run.Commit = r.commit
	run.Began = time.Now()
	run.Took = 0
	r.errors.Record(&story.Record{Event: e, Runs: []story.Run{run}})
}

// hear takes a message of the copy's add-on or supervisor.
func (r *runs) hear(m *link.Message) {
	switch {
	case r == nil:
	case m.Op == link.OpError:
		frames, _ := parseStack(m.Stack)
		r.fail(m.Event, errorText(m.Why), frames)
	case m.Op == link.OpEnded, m.Op == link.OpFinal && m.Exits:
		r.noteExit(m)
	}
}

func parseStack(text string) (stack.Stack, string) {
	return stack.Parse(text[max(len(text)-maxStack, 0):])
}

// exit is what is known of why a process has ended.
type exit struct {
	event   story.Event
	stack   stack.Stack
	message string
}

// noteExit prefers the add-on's word to the output, which may be of an earlier error.
func (r *runs) noteExit(m *link.Message) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if x := r.running[m.Event]; x != nil {
		r.exit.event = x.event
	}
	switch frames, message := parseStack(m.Stack); {
	case m.Op == link.OpFinal && frames != nil:
		r.exit.stack = frames
		r.exit.message = m.Why
	case r.exit.stack == nil:
		r.exit.stack = frames
		r.exit.message = message
	}
}

// fail notes the error of a listener. The first of an event is part of its story.
func (r *runs) fail(pos uint64, text string, frames stack.Stack) {
	r.mu.Lock()
	defer r.mu.Unlock()
	failed := story.Run{End: story.Failed, Err: text, Stack: frames}
	switch x := r.running[pos]; {
	case x == nil && r.refusing.Load(): // the error is botnode's doing
	case x == nil:
		r.list(story.Event{}, failed)
	case x.Err == "":
		x.Err = text
		x.Stack = frames
		x.recorded = false
	case x.Err != text:
		r.list(x.event, failed)
	}
}

// noteCrash gives a crash to the run that has caused it, or lists it by itself. The lock is held.
func (r *runs) noteCrash(a protocol.Exited) {
	why := a.Why
	if r.exit.message != "" {
		why = strings.TrimSpace(errpattern.WithoutOutput(why, "")) + ": " + r.exit.message
	}
	x := r.running[r.exit.event.Pos]
	if r.exit.event.Pos == 0 && len(a.Suspects) == 1 {
		x = r.running[a.Suspects[0]]
	}
	if x == nil {
		r.list(r.exit.event, story.Run{Crash: errorText(why), Stack: r.exit.stack})
		return
	}
	x.Crash = errorText(why)
	if x.Stack == nil {
		x.Stack = r.exit.stack
	}
}
