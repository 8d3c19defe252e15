package shard

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
)

// maxStoryTimers bounds the timers in the record of a run.
const maxStoryTimers = 20

// runStory collects what one invocation of a handler does, until that is recorded for the event's story.
type runStory struct {
	notes story.Notes
	span  any           // see story.Run
	skew  time.Duration // how far the clock of the events' times is ahead of the machine's

	// These are set by the goroutine that ends the invocation.
	err        error // the handler's own
	panicked   bool
	late       bool
	writes     []fsm.KVChange // the writes that have committed
	committing atomic.Bool    // the handler has succeeded

	progress *runProgress // belongs to the dispatcher's loop
}

// beginStory returns the context and the notes for a handler's invocation. The notes are nil if nothing is recorded.
func (x *execution) beginStory(ctx context.Context, inv *invocation) (context.Context, *story.Notes) {
	if !x.d.m.stories.on() {
		return ctx, nil
	}
	// If the run has an earlier invocation that isn't recorded yet, that invocation has ended in a conflict.
	x.record(story.Run{End: story.Conflict})
	inv.story.skew = time.Duration(x.d.skew.Load())
	if tracer, ok := x.d.m.o.Stories.(story.Tracer); ok {
		event := StoryEvent(x.run.Entry, x.generation)
		run := story.Run{Handler: inv.handler, Attempt: int(x.run.Attempt), Began: inv.since.Add(inv.story.skew)}
		ctx = story.Trace(ctx, tracer, &event, &run)
		inv.story.span = run.Span
	}
	x.unrecorded.Store(inv)
	return ctx, &inv.story.notes
}

// returned notes what a handler has returned.
func (s *runStory) returned(out *Outcome, panicked bool) {
	s.err = out.Err
	s.panicked = panicked
	s.late = out.Late
	s.committing.Store(out.Err == nil)
}

// committed notes the writes that have committed with the newest invocation.
func (x *execution) committed(writes []fsm.KVChange) {
	if inv := x.unrecorded.Load(); inv != nil {
		inv.story.writes = writes
	}
}

// recordEnd records the newest invocation of a run that hasn't failed. err is what handle has returned.
func (x *execution) recordEnd(err error) {
	if x.unrecorded.Load() == nil {
		return
	}
	switch {
	case err == nil:
		x.record(story.Run{End: story.Done})
	case errors.As(err, new(postponedError)):
		x.record(story.Run{End: story.Postponed, WaitsFor: story.ForLimit, Err: err.Error()})
	default:
		x.record(story.Run{End: story.Stopped, Err: cmp.Or(context.Cause(x.ctx), err).Error()})
	}
}

// recordFailure records the newest invocation of a run that has failed. dropped says that it leaves no dead letter.
func (x *execution) recordFailure(err error, last, dropped bool) {
	inv := x.unrecorded.Load()
	if inv == nil {
		return
	}
	run := story.Run{End: story.Failed, Final: last, Err: failureText(cmp.Or(inv.story.err, err))}
	switch {
	case last && !dropped:
		run.End = story.DeadLetter
	case inv.story.panicked:
		run.End = story.Panicked
	case errors.Is(err, errDeadline):
		run.End = story.TimedOut
	}
	if errors.Is(err, errDeadline) && inv.story.err != nil {
		run.Err = errDeadline.Error() + ": " + run.Err
	}
	x.record(run)
}

// failureText returns an error's text without the prefix of ErrFinal, since the run's field Final says the same.
func failureText(err error) string { return strings.TrimPrefix(err.Error(), ErrFinal.Error()+": ") }

// record queues the record of the newest invocation, with the end that run describes, unless that invocation has been
// recorded already.
func (x *execution) record(run story.Run) {
	inv := x.unrecorded.Swap(nil)
	if inv == nil {
		return
	}
	for _, w := range inv.story.writes {
		if timer, ok := StoryTimer(w); !ok {
			run.Writes++
		} else if len(run.Timers) < maxStoryTimers {
			run.Timers = append(run.Timers, timer)
		}
	}
	q := x.snapshot(inv, run)
	if r := &q.run; r.End == story.Done { // the entry is acknowledged, which needn't mean success
		switch {
		case inv.story.err != nil:
			r.End = story.Failed
			r.Final = true
			r.Err = failureText(inv.story.err)
		case inv.story.late && len(r.Requests) > 0:
			r.End = story.Failed
			r.Final = true
			r.Err = "the interaction expired before the response reached Discord"
			if q.entry.Type != discord.EventInteractionCreate { // the run is that of an announcement
				r.Err += "; its handler has committed, although its user has seen an error"
			}
		case inv.story.late:
			q.skipped = story.TooOld
		}
	}
	x.d.m.locate(q.entry, &q.run)
	x.d.m.stories.ran(&q, nil)
}

// snapshot returns the record of a run, completed with what the invocation has done so far.
func (x *execution) snapshot(inv *invocation, run story.Run) queuedRun {
	run.Handler = inv.handler
	run.Attempt = int(x.run.Attempt)
	run.Span = inv.story.span
	run.Began = inv.since.Add(inv.story.skew)
	run.Took = time.Since(inv.since)
	q := queuedRun{entry: x.run.Entry, generation: x.generation, run: run}
	q.skipped = inv.story.notes.CopyTo(&q.run)
	for i := range q.run.Requests {
		r := &q.run.Requests[i]
		r.Began = r.Began.Add(inv.story.skew)
	}
	return q
}
