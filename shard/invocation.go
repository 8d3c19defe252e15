package shard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"go.uber.org/zap"
)

// invocation is one call of a handler. A run has several if keys that the handler has read change before the commit.
type invocation struct {
	handler string
	since   time.Time
	waits   limitWaits
	story   runStory
	// starting makes abandon wait until the invocation is stored in execution.current. abandon is called only once, and
	// if the process stalls, the deadline may pass before the invocation is stored.
	starting sync.WaitGroup
}

// invoke runs the handler once, within its time.
func (x *execution) invoke() (out Outcome, err error) {
	name := x.run.Handler
	if x.invokedBefore {
		x.urgent = x.d.m.urgent(x.run.Entry) // the entry has aged since the last invocation
	}
	inv := &invocation{handler: name, since: time.Now()}
	inv.starting.Add(1)
	x.promisedEnd.Store(false)
	x.promisedRetry.Store(false)
	ctx := newDeadlineContext(x.ctx, inv.since.Add(x.timeout()), x.d.grace, func() { x.abandon(inv) })
	defer func() { x.timeSpent += time.Since(inv.since) - ctx.end() }()
	inv.waits.ctx = ctx
	inv.waits.aloneMark = x.aloneMark
	traced, notes := x.beginStory(ctx, inv)
	x.current.Store(inv)
	if x.urgent || x.promoted.Load() {
		inv.waits.promote()
	}
	inv.starting.Done()
	out, panicked := x.callLabelled(traced, Delivery{
		Entry: x.run.Entry, Handler: name, Attempt: x.run.Attempt, Repeat: x.run.Repeat || x.invokedBefore,
		Excused: x.run.Excused, Urgent: x.urgent, Waits: &inv.waits,
		Gate: x.gate, Steps: x, Attempts: x, Extend: x.extender(ctx), Notes: notes,
	})
	if !x.current.CompareAndSwap(inv, nil) {
		return out, errDeadline // abandoned
	}
	inv.story.returned(&out, panicked)
	result := ResultOK
	switch {
	case panicked:
		result = ResultPanicked
	case x.ctx.Err() != nil, errors.Is(out.Err, ErrNotFresh), errors.Is(out.Err, ErrNotRunner):
		result = ResultCancelled // execute excuses these, too
	case out.Err != nil && out.Postpone > 0:
		result = ResultPostponed
		out.Err = postponedError{out.Err, out.Postpone}
	case out.Err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
		x.stalledByDiscord = inv.stalledBy(&out)
		result = ResultTimedOut
		out.Err = fmt.Errorf("%w: %w", errDeadline, out.Err)
	case x.unanswerable(out.Err):
		result = ResultFailed
		out = Outcome{}
	case out.Err != nil && IsDenied(out.Err):
		result = ResultRefused
	case out.Err != nil:
		result = ResultFailed
	case out.Late:
		result = ResultLate
		x.d.m.logHandler(zap.InfoLevel, "interaction expired before it could be answered; skipping its handler",
			x.run.Entry, name,
			zap.String("code", "interaction_skipped"))
		x.d.m.o.Metrics.InteractionSkipped(x.run.Entry.Bot, name)
	}
	x.measure(inv, result)
	x.invokedBefore = true
	if out.Err != nil {
		return out, fmt.Errorf("handler %s: %w", name, out.Err)
	}
	if x.ctx.Err() != nil {
		return out, context.Cause(x.ctx)
	}
	return out, nil
}

// measure reports the end of an invocation to the metrics and the Observer.
func (x *execution) measure(inv *invocation, result string) {
	x.d.m.o.Metrics.HandlerEnded(x.run.Entry.Bot, inv.handler, result, time.Since(inv.since))
	command := x.d.m.command(x.run.Entry, inv.handler)
	if command != "" {
		x.d.m.o.Metrics.CommandEnded(x.run.Entry.Bot, command, result)
	}
	x.d.m.o.Observer.RunEnded(x.run.Entry.Bot, cmp.Or(command, inv.handler), result, x.d.m.age(x.run.Entry))
}

// callHandler calls the program's handler and turns a panic into an error.
func (x *execution) callHandler(ctx context.Context, d Delivery) (out Outcome, panicked bool) {
	defer func() {
		if p := recover(); p != nil {
			d.Notes.Panicked()
			text := x.d.m.o.Hide(fmt.Sprint(p))
			x.d.m.logHandler(zap.ErrorLevel, "handler panicked",
				x.run.Entry, x.run.Handler, zap.String("code", "handler_panicked"),
				zap.String("panic", truncate(text, maxErrorText)), zap.ByteString("stack", debug.Stack()))
			out = Outcome{Err: errors.New("panic: " + text)}
			panicked = true
		}
	}()
	bot := x.d.m.bots[x.run.Entry.Bot]
	if bot == nil || bot.Handlers == nil {
		return Outcome{Err: ErrNoHandler}, false
	}
	out = bot.Handlers.Handle(ctx, d)
	out.Err = x.d.m.redact(out.Err)
	return out, false
}
