package controller

import (
	"slices"
	"time"

	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/shard"
)

// A caught error is one that a listener has printed or logged. It is only recorded, and decides nothing about reruns or
// dead letters. It counts against a release on trial.
//
// A listener may print an error and throw it on, and a library prints what a listener has thrown. The add-on reports
// both, with the same text. So an event's errors with the same text count once.

const (
	// maxErrorsKept bounds the errors that are kept of one run, and those that are remembered as late. Further errors
	// go to the list of errors, and to no story.
	maxErrorsKept = 5
	// lateRepeatWindow is the time within which a late error with the same event and text is taken for a repeat.
	lateRepeatWindow = time.Second
)

// lateError is an error that has come when its event wasn't running.
type lateError struct {
	pos    uint64 // of the event, or 0
	text   string
	caught bool
	at     time.Time
}

// noteCaught notes an error that a listener of the event at pos has caught.
func (r *runs) noteCaught(pos uint64, caught story.CaughtError) {
	if r.refusedRequest.Load() {
		return // the error may not be the program's fault: the copy is stopping, and the node refuses its requests
	}
	if r.addCaughtToRun(pos, caught) {
		return
	}
	entry := r.recentEvent(pos)
	r.mu.Lock()
	defer r.mu.Unlock()
	isRepeat, isFlood := r.noteLateError(lateError{pos: pos, text: caught.Text, caught: true})
	if isRepeat {
		return
	}
	late := story.Run{End: story.Late, Caught: []story.CaughtError{caught}}
	switch {
	case entry == nil:
		r.addToErrorList(story.Event{}, late)
	case isFlood:
		r.addToErrorList(shard.StoryEvent(entry, r.generation), late)
	default:
		late.Began = time.Now()
		r.recordLate(entry, late)
	}
}

// addCaughtToRun adds a caught error to the run of the event at pos. It reports false if the event isn't running.
func (r *runs) addCaughtToRun(pos uint64, caught story.CaughtError) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	x := r.running[pos]
	if x == nil {
		return false
	}
	if slices.Contains(x.errorTexts, caught.Text) {
		return true
	}
	if len(x.Caught) == maxErrorsKept {
		r.addToErrorList(x.event, story.Run{End: story.Late, Caught: []story.CaughtError{caught}})
		return true
	}
	x.errorTexts = append(x.errorTexts, caught.Text)
	x.Caught = append(x.Caught, caught)
	x.recorded = false
	return true
}

// noteThrown makes an error that a listener has thrown count in place of a caught error with the same text, whichever
// of them comes first.
func (x *run) noteThrown(text string) {
	x.dropCaught(func(caught string) bool { return caught == text })
	if len(x.errorTexts) < 2*maxErrorsKept {
		x.errorTexts = append(x.errorTexts, text)
	}
}

// dropCaught removes the caught errors whose text matches. It makes a new list, since a record may share the old one.
func (x *run) dropCaught(matches func(text string) bool) {
	x.Caught = slices.DeleteFunc(slices.Clone(x.Caught), func(c story.CaughtError) bool { return matches(c.Text) })
}

// noteLateError remembers a late error for lateRepeatWindow. isRepeat means that the error has been counted already.
// isFlood means that too many others have come in that time. r.mu is held.
func (r *runs) noteLateError(e lateError) (isRepeat, isFlood bool) {
	e.at = time.Now()
	r.lateErrors = slices.DeleteFunc(r.lateErrors, func(old lateError) bool {
		return e.at.Sub(old.at) >= lateRepeatWindow
	})
	isRepeat = slices.ContainsFunc(r.lateErrors, func(old lateError) bool {
		bothThrown := !old.caught && !e.caught // each throw is reported once, so these are two errors
		return old.pos == e.pos && old.text == e.text && !bothThrown
	})
	isFlood = len(r.lateErrors) == maxErrorsKept
	if !isRepeat && !isFlood {
		r.lateErrors = append(r.lateErrors, e)
	}
	return isRepeat, isFlood
}
