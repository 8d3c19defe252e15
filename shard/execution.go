package shard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// execution is a running turn.
type execution struct {
	d      *dispatcher
	turn   *protocol.Turn
	ctx    context.Context
	cancel context.CancelCauseFunc
	// over is set by whichever ends the execution first: its own goroutine, or the watchdog that abandons a hanging
	// handler.
	over atomic.Bool
	// acked means that everything is proposed, and nothing is left to cancel.
	acked atomic.Bool

	// current is the handler's run in progress. The goroutine that swaps it for nil ends the run.
	current atomic.Pointer[attempt]
	// unrecorded is the newest run, until the goroutine that swaps it for nil records its end.
	unrecorded atomic.Pointer[attempt]
	// extended is the deadline that Delivery.Extend has given a run, or nil.
	extended atomic.Pointer[time.Time]

	// hurried means that a person waits for a turn behind this one.
	hurried atomic.Bool
	queued  atomic.Bool // it waits for startTimers
	suspect *suspect    // nil unless the turn began alone

	sibling *execution // the entry's next turn in the run queue, or nil
	taken   bool       // a worker has taken it from the run queue
	urgent  bool       // a person waits for the entry

	spent      time.Duration // by the handler itself, not by waiting for others or for limits
	generation uint64        // the generation in which the entry was read
	ran        bool          // the handler has already run in this turn, and had a conflict
}

// verdict carries an execution's outcome to the dispatcher's loop.
type verdict struct {
	x *execution
	// tell gives the lanes the outcome.
	tell func(l *protocol.Lanes, now protocol.Time)
}

func newExecution(d *dispatcher, t *protocol.Turn, generation uint64) *execution {
	x := &execution{d: d, turn: t, generation: generation}
	x.hurried.Store(t.Hurried)
	if t.Entry.Alone {
		x.suspect = &suspect{x: x}
	}
	x.ctx, x.cancel = context.WithCancelCause(d.m.ctx)
	return x
}

// postponedError ends a turn that has to wait for a known time.
type postponedError struct {
	error
	wait time.Duration
}

func (x *execution) run() {
	defer x.cancel(nil)
	plain, err := x.handle()
	if x.over.Swap(true) {
		x.d.mail.push(dispatchInput{returned: x.turn}) // given up meanwhile
		return
	}
	var later postponedError
	switch {
	case err == nil && plain:
		x.end(func(l *protocol.Lanes, _ protocol.Time) { l.Passed(x.turn) })
	case err == nil:
		x.end(func(l *protocol.Lanes, _ protocol.Time) { l.Settled(x.turn, false) })
	case errors.Is(err, errRefused):
		x.end(func(l *protocol.Lanes, _ protocol.Time) { l.Settled(x.turn, true) })
	case x.excused(err):
		x.end(func(l *protocol.Lanes, _ protocol.Time) { l.Again(x.turn) })
	case errors.As(err, &later):
		x.end(func(l *protocol.Lanes, now protocol.Time) { l.Postponed(x.turn, now+later.wait) })
	default:
		x.fail(err)
	}
	x.recordEnd(err)
}

// end reports the outcome to the loop.
func (x *execution) end(tell func(*protocol.Lanes, protocol.Time)) {
	x.acked.Store(true)
	x.d.mail.put(dispatchInput{over: &verdict{x, tell}})
	x.d.queue.reported()
}

func (x *execution) policy() HandlerPolicy { return x.d.m.policyFor(x.turn.Entry, x.turn.Handler) }

// policy returns how a handler of a bot is to be run.
func (m *Manager) policy(bot, handler string) HandlerPolicy {
	if b := m.bots[bot]; b != nil && b.Handlers != nil {
		return b.Handlers.Policy(handler)
	}
	return HandlerPolicy{}
}

// policyFor returns how a handler is to be run for an entry.
func (m *Manager) policyFor(e *fsm.Entry, handler string) HandlerPolicy {
	if b := m.bots[e.Bot]; b != nil {
		if c, ok := b.Handlers.(commander); ok {
			return c.PolicyFor(e, handler)
		}
	}
	return m.policy(e.Bot, handler)
}

func (x *execution) timeout() time.Duration {
	return cmp.Or(x.policy().Timeout, x.d.m.o.HandlerTimeout)
}

// abandon gives up on a handler that does not return. Its goroutine stays
// behind; its writes are refused.
func (x *execution) abandon(t *attempt) {
	t.starting.Wait()
	if !x.current.CompareAndSwap(t, nil) || x.over.Swap(true) {
		return // the handler returned at the same moment
	}
	x.measure(t, ResultTimedOut)
	x.cancel(errDeadline)
	x.turn.Hangs = true
	x.fail(errDeadline)
}

// excused reports whether an error is not the handler's fault. A node that has lost its leader restarts the entry
// once a leader answers; a new runner starts it from scratch.
func (x *execution) excused(err error) bool {
	cause := context.Cause(x.ctx)
	return errors.Is(err, ErrNotFresh) || errors.Is(cause, ErrNotRunner) || errors.Is(cause, errStopping) || x.d.m.ctx.Err() != nil
}

// fail ends an attempt that has failed.
func (x *execution) fail(err error) {
	p, failures := x.policy(), x.turn.Attempt-x.turn.Excused
	f := fsm.HandlerError{Handler: x.turn.Handler, Err: clip(x.named(err.Error()), tellText), Limit: uint32(max(0, p.Attempts))}
	if errors.Is(err, ErrNoHandler) || errors.Is(err, ErrUnreadable) || errors.Is(err, ErrFinal) || x.expired() {
		f.Limit = 1
	}
	limit := cmp.Or(f.Limit, x.d.m.maxAttempts(x.turn.Entry.Bot))
	spent := limit > 0 && failures >= limit
	if limit > 1 && x.turn.Excused > 0 { // the log counts the excused attempts, too
		f.Limit = limit + x.turn.Excused
	}
	over := spent && x.turn.Entry.Type == discord.EventInteractionCreate && p.Window > 0
	defer x.recordFailure(err, spent, over) // after inform, which adds to the run's story
	if IsDenied(err) {
		x.tellRefused(f.Err, spent)
		f.Err = fsm.RefusedMark + f.Err
	} else {
		x.tellFailed(f.Err, spent, over)
	}
	if spent && x.inform(err, over) {
		x.end(func(l *protocol.Lanes, _ protocol.Time) { l.Settled(x.turn, false) })
		return
	}
	if over {
		// A dead letter would be useless: the interaction would be too old by the time of a retry.
		x.pass()
		x.end(func(l *protocol.Lanes, _ protocol.Time) { l.Passed(x.turn) })
		return
	}
	wait := cmp.Or(p.Backoff, failBackoff)
	wait = min(wait<<min(failures-1, 16), backoffFactor*wait)
	x.end(func(l *protocol.Lanes, now protocol.Time) { l.Failed(x.turn, f, spent, now+wait) })
}

// maxAttempts returns the bot's default number of attempts for a handler.
func (m *Manager) maxAttempts(bot string) (n uint32) {
	m.o.Machine.View(func(_ uint64, s *fsm.State) {
		if b := s.Bot(bot); b != nil {
			n = uint32(max(0, b.Config.MaxAttempts))
		}
	})
	return n
}

func clip(s string, n int) string {
	if len(s) > n {
		return s[:n] + "..."
	}
	return s
}

// handle runs the handler, and reruns it after conflicts until its time is used up. plain means that the
// acknowledgement depends on no reads: it can't conflict, so it counts as done once it is in flight.
func (x *execution) handle() (plain bool, err error) {
	var out Outcome
	name := x.turn.Handler
	defer func() { out.end(false) }()
	for try := range conflictTries {
		if anew, ok := out.again(); ok {
			out = anew
		} else if out, err = x.once(); err != nil {
			return false, err
		}
		if out.Settle != nil {
			var again bool
			if out, again = out.Settle(x.ctx); !again {
				x.d.m.o.Metrics.HandlerConflict(x.turn.Entry.Bot, name)
				if x.usedUp() {
					return false, fmt.Errorf("handler %s: its keys changed under it for all of its time", name)
				}
				continue
			}
			if out.Err != nil {
				return false, out.Err
			}
		}
		if len(out.Reads)+len(out.Ranges)+len(out.Writes) == 0 {
			x.pass()
			out.end(true)
			return true, nil
		}
		res, err := x.commit(x.done(&out))
		out.end(err == nil && (res.Code == fsm.OK || res.Code == fsm.Old))
		if errors.Is(err, ErrTooLarge) {
			return false, fmt.Errorf("handler %s: its writes were refused: %w", name, err)
		}
		if err != nil {
			return false, err
		}
		switch res.Code {
		case fsm.OK, fsm.Old:
			x.committed(out.Writes)
			return false, nil
		case fsm.Conflict:
			x.d.m.o.Metrics.HandlerConflict(x.turn.Entry.Bot, name)
			if err := x.pause(try); err != nil {
				return false, err
			}
			if x.usedUp() {
				return false, fmt.Errorf("handler %s: its keys changed under it for all of its time", name)
			}
		case fsm.Refused, fsm.Malformed:
			// A retry of the commit would be refused too.
			return false, fmt.Errorf("handler %s: its writes were refused: %s", name, res.Msg)
		default:
			return false, errRefused
		}
	}
	return false, fmt.Errorf("handler %s: its keys changed under it %d times", name, conflictTries)
}

// pass acknowledges the entry for the handler, without reads, so that nothing can conflict.
func (x *execution) pass() { x.d.passed.add(x.turn, x.generation) }

// named prefixes an error with the name of the failed function, if the handler has several.
func (x *execution) named(err string) string {
	if command := x.d.m.command(x.turn.Entry, x.turn.Handler); command != "" {
		return command + ": " + err
	}
	return err
}

func (x *execution) done(out *Outcome) *fsm.Done {
	e := x.turn.Entry
	return &fsm.Done{
		Bot: e.Bot, Shard: e.Shard, Pos: e.Pos, Handler: x.turn.Handler, Runner: x.d.m.o.Self,
		Reads: out.Reads, Ranges: out.Ranges, Writes: out.Writes,
	}
}

// again rebuilds an outcome after a conflict, if that is possible without running the handler.
func (o *Outcome) again() (Outcome, bool) {
	if o.Again == nil {
		return Outcome{}, false
	}
	return o.Again()
}

// end calls End, at most once.
func (o *Outcome) end(committed bool) {
	if o.End != nil {
		o.End(committed)
		o.End = nil
	}
}

// pause waits after a conflict. The first tries wake as soon as this node applies another entry, since the
// conflicting change may not be here yet. The random wait grows with each try, so that turns which compete for a key
// don't collide again.
func (x *execution) pause(try int) error {
	var changed <-chan struct{}
	if try < 2 {
		changed = x.d.m.o.Machine.Changed()
	}
	limit := time.NewTimer(time.Duration(1+rand.IntN(min(1<<min(try, 5), 20))) * time.Millisecond)
	defer limit.Stop()
	select {
	case <-changed:
	case <-limit.C:
	case <-x.ctx.Done():
		return context.Cause(x.ctx)
	}
	return nil
}

// once runs the handler once, within its time.
func (x *execution) once() (out Outcome, err error) {
	name := x.turn.Handler
	if x.ran {
		x.urgent = x.d.m.urgent(x.turn.Entry) // time has passed
	}
	t := &attempt{handler: name, since: time.Now()}
	t.starting.Add(1)
	ctx := newDeadline(x.ctx, t.since.Add(x.timeout()), x.d.grace, func() { x.abandon(t) })
	defer func() { x.spent += time.Since(t.since) - ctx.end() }()
	t.waits.ctx, t.waits.suspect = ctx, x.suspect
	traced, notes := x.beginStory(ctx, t)
	if x.current.Store(t); x.urgent || x.hurried.Load() {
		t.waits.hurry()
	}
	t.starting.Done()
	out, panicked := x.protect(traced, Delivery{
		Entry: x.turn.Entry, Handler: name, Attempt: x.turn.Attempt, Repeat: x.turn.Repeat || x.ran,
		Excused: x.turn.Excused, Urgent: x.urgent, Waits: &t.waits, Gate: x.gate, Extend: x.extender(ctx), Notes: notes,
	})
	if !x.current.CompareAndSwap(t, nil) {
		return out, errDeadline // abandoned
	}
	t.story.returned(&out, panicked)
	result := ResultOK
	switch {
	case panicked:
		result = ResultPanicked
	case x.ctx.Err() != nil, errors.Is(out.Err, ErrNotFresh), errors.Is(out.Err, ErrNotRunner):
		result = ResultCancelled // run excuses these, too
	case out.Err != nil && out.Postpone > 0:
		result, out.Err = ResultPostponed, postponedError{out.Err, out.Postpone}
	case out.Err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
		result, out.Err = ResultTimedOut, fmt.Errorf("%w: %w", errDeadline, out.Err)
	case x.unanswerable(out.Err):
		result, out = ResultFailed, Outcome{}
	case out.Err != nil && IsDenied(out.Err):
		result = ResultRefused
	case out.Err != nil:
		result = ResultFailed
	case out.Late:
		result = ResultLate
		x.d.m.tell(zap.InfoLevel, "an interaction is too old to be answered: its handler has nothing to do", x.turn.Entry, name,
			zap.String("code", "interaction_skipped"))
		x.d.m.o.Metrics.InteractionSkipped(x.turn.Entry.Bot, name)
	}
	x.measure(t, result)
	x.ran = true
	if out.Err != nil {
		return out, fmt.Errorf("handler %s: %w", name, out.Err)
	}
	if x.ctx.Err() != nil {
		return out, context.Cause(x.ctx)
	}
	return out, nil
}

// attempt is one run of a handler.
type attempt struct {
	handler string
	since   time.Time
	waits   waits
	story   runStory
	// starting holds the watchdog back until the run is current. It looks only once, and a stall may use up the time.
	starting sync.WaitGroup
}

func (x *execution) measure(t *attempt, result string) {
	x.d.m.o.Metrics.HandlerEnded(x.turn.Entry.Bot, t.handler, result, time.Since(t.since))
	command := x.d.m.command(x.turn.Entry, t.handler)
	if command != "" {
		x.d.m.o.Metrics.CommandEnded(x.turn.Entry.Bot, command, result)
	}
	x.d.m.o.Witness.TurnEnded(x.turn.Entry.Bot, cmp.Or(command, t.handler), result, x.d.m.age(x.turn.Entry))
}

// commit proposes until the outcome is known.
func (x *execution) commit(cmd fsm.Command) (fsm.Result, error) {
	b := fsm.Encode(x.generation, cmd)
	for {
		// Not bounded by x.ctx: that also ends when this very command is applied here.
		if res, err := x.d.m.await(b); err == nil || errors.Is(err, ErrTooLarge) || errors.Is(err, errStopping) {
			return res, err
		}
		select {
		case <-time.After(x.d.m.o.Timing.Retry):
		case <-x.ctx.Done():
			return fsm.Result{}, context.Cause(x.ctx)
		}
	}
}

// protect calls the program's handler and turns a panic into an error.
func (x *execution) protect(ctx context.Context, d Delivery) (out Outcome, panicked bool) {
	defer func() {
		if p := recover(); p != nil {
			text := x.d.m.o.Hide(fmt.Sprint(p))
			x.d.m.tell(zap.ErrorLevel, "handler panicked", x.turn.Entry, x.turn.Handler, zap.String("code", "handler_panicked"),
				zap.String("panic", clip(text, tellText)), zap.ByteString("stack", debug.Stack()))
			out, panicked = Outcome{Err: errors.New("panic: " + text)}, true
		}
	}()
	bot := x.d.m.bots[x.turn.Entry.Bot]
	if bot == nil || bot.Handlers == nil {
		return Outcome{Err: ErrNoHandler}, false
	}
	out = bot.Handlers.Handle(ctx, d)
	out.Err = x.d.m.hidden(out.Err)
	return out, false
}

// gate is called before every write to Discord.
func (x *execution) gate() error {
	if x.ctx.Err() != nil {
		return context.Cause(x.ctx)
	}
	if x.over.Load() {
		return ErrNotRunner
	}
	if !x.d.m.Fresh() {
		return ErrNotFresh
	}
	return nil
}
