package controller

import (
	"strings"
	"time"

	"github.com/botnode/botnode/internal/diagnostics/bundle"
	"github.com/botnode/botnode/internal/diagnostics/errpattern"
	"github.com/botnode/botnode/internal/diagnostics/stack"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/worker/link"
	"github.com/botnode/botnode/worker/protocol"
)

// A node keeps a list of its bots' errors for operators. It takes most of the errors from the stories of finished
// events, which record what became of each event. This file notes a worker's errors and crashes in those stories. It
// gives the list directly those errors that no story has: a crash that no event has caused, an error outside of any
// event, and an event's errors after its first.

// maxStack bounds the bytes at the end of a text that are searched for a stack trace.
const maxStack = 32 << 10

// errorText returns an error's text as it is recorded: without secrets, and at most maxError bytes long. The node
// knows only some of the program's secrets, so it also hides whatever looks like one.
func (r *runs) errorText(text string) string {
	if r.hide != nil {
		text = r.hide(text)
	}
	hidden := bundle.Redact([]byte(text), nil)
	return string(hidden[:min(len(hidden), maxError)])
}

// addToErrorList gives an error to the list of errors, and to no story. e is zero if the error belongs to no event.
func (r *runs) addToErrorList(e story.Event, run story.Run) {
	if r.errors == nil {
		return
	}
	e.Bot = r.bot
	run.Handler = r.handler
	run.Release = r.release
	run.Commit = r.gitCommit
	run.Part = r.part
	run.Began = time.Now()
	run.Took = 0
	r.errors.Record(&story.Record{Event: e, Runs: []story.Run{run}})
}

// noteMessage takes any message of the copy's add-on or supervisor, and notes what it says about errors and exits.
func (r *runs) noteMessage(m *link.Message) {
	if r == nil {
		return
	}
	switch {
	case m.Op == link.OpError:
		frames, _ := parseStack(m.Stack)
		r.noteListenerError(m.Event, r.errorText(m.Why), frames)
	case m.Op == link.OpCaught:
		frames, _ := parseStack(m.Stack)
		r.noteCaught(m.Event, story.CaughtError{At: time.Now(), Text: r.errorText(m.Why), Stack: frames})
	case m.Op == link.OpBackground:
		r.noteBackground(m)
	case m.Op == link.OpEnded: // from the supervisor, with the process's last output, or from a child
		r.noteExit(m)
	case m.Op == link.OpFinal && m.Exits: // from the add-on, with the error that is ending the process
		r.noteExit(m)
	}
}

// correctEnd improves the reason in a supervisor's link.OpEnded, before anything else reads it.
func (r *runs) correctEnd(m *link.Message) {
	if r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.survived.removeFrom(m)
	}
	m.Why = errpattern.NameLackOfMemory(m.Why)
}

// parseStack finds a stack trace near the end of a text. It returns the frames and the error's message.
func parseStack(text string) (stack.Stack, string) {
	return stack.Parse(text[max(len(text)-maxStack, 0):])
}

// exitCause is what is known of why a copy's process has ended.
type exitCause struct {
	event   story.Event // the event that has ended the process; zero if that is unknown
	stack   stack.Stack
	message string
}

// noteExit notes why the process ends. A stack trace from the add-on is preferred to one in the process's output,
// because the output may be about an earlier error.
func (r *runs) noteExit(m *link.Message) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if x := r.running[m.Event]; x != nil { // the add-on has named an event that is still running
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

// noteListenerError notes the error of a listener for the event at pos. An event's first error becomes part of its
// story. Any other error goes to the list of errors.
func (r *runs) noteListenerError(pos uint64, text string, frames stack.Stack) {
	r.mu.Lock()
	defer r.mu.Unlock()
	x := r.running[pos]
	if x == nil && r.refusedRequest.Load() {
		return // the error isn't the program's fault: the node has refused its request
	}
	failed := story.Run{End: story.Failed, Err: text, Stack: frames}
	if x == nil {
		if isRepeat, _ := r.noteLateError(lateError{pos: pos, text: text}); !isRepeat {
			r.addToErrorList(story.Event{}, failed)
		}
		return
	}
	x.noteThrown(text)
	switch {
	case x.Err == "":
		x.Err = text
		x.Stack = frames
		x.recorded = false
	case x.Err != text:
		r.addToErrorList(x.event, failed)
	}
}

// noteCrash notes a crash in the run that has caused it: the run that the add-on has named, or else the only one that
// is suspected. It returns that run, or else a record of the crash for the list of errors. r.mu is held.
func (r *runs) noteCrash(a protocol.Exited) (withoutEvent story.Run, culprit *run) {
	why := a.Why
	if r.exit.message != "" && !strings.HasPrefix(why, errpattern.OutOfMemory) {
		why = strings.TrimSpace(errpattern.WithoutOutput(why, "")) + ": " + r.exit.message
	}
	x := r.running[r.exit.event.Pos]
	if r.exit.event.Pos == 0 && len(a.Suspects) == 1 {
		x = r.running[a.Suspects[0]]
	}
	if x == nil {
		return story.Run{Crash: r.errorText(why), Stack: r.exit.stack}, nil
	}
	x.Crash = r.errorText(why)
	x.dropCaught(func(caught string) bool { return caught == r.exit.message }) // it was thrown on, and is the crash
	if x.Stack == nil {
		x.Stack = r.exit.stack
	}
	return story.Run{}, x
}
