package shard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// execution carries out one protocol.Run: it invokes the handler, commits its writes and reports the result.
type execution struct {
	d      *dispatcher
	run    *protocol.Run
	ctx    context.Context
	cancel context.CancelCauseFunc
	// ended is set by whichever ends the execution first: its own goroutine, or the watchdog that abandons a hanging
	// handler.
	ended atomic.Bool
	// acked means that everything is proposed, and nothing is left to cancel.
	acked atomic.Bool

	// current is the handler's invocation in progress. The goroutine that swaps it for nil ends the invocation.
	current atomic.Pointer[invocation]
	// unrecorded is the newest invocation, until the goroutine that swaps it for nil records its end.
	unrecorded atomic.Pointer[invocation]
	// extended is the deadline that Delivery.Extend has given an invocation, or nil.
	extended atomic.Pointer[time.Time]

	// promisedEnd and promisedRetry hold what IsFinal has last told the current invocation: that a failure would be
	// final, or that it would be retried. The handler may have acted on that answer, so the answer is binding.
	promisedEnd, promisedRetry atomic.Bool

	// promoted means that a person waits for a run behind this one.
	promoted  atomic.Bool
	queued    atomic.Bool // the run waits for startPaced
	aloneMark *aloneMark  // nil unless the run began alone

	sibling *execution // the entry's next run in the run queue, or nil
	taken   bool       // an executor has taken the run from the run queue
	urgent  bool       // a person waits for the entry

	timeSpent        time.Duration // time used by the handler itself, without waits for others or for limits
	generation       uint64        // the generation in which the entry was read
	invokedBefore    bool          // the handler was already invoked in this run, and had a conflict
	stalledByDiscord bool          // the handler ran out of time because Discord was slow
}

// runReport carries an execution's outcome to the dispatcher's loop.
type runReport struct {
	x *execution
	// apply gives the lanes the outcome.
	apply func(l *protocol.Lanes, now protocol.Time)
}

func newExecution(d *dispatcher, t *protocol.Run, generation uint64) *execution {
	x := &execution{d: d, run: t, generation: generation}
	x.promoted.Store(t.Promoted)
	if t.Entry.Alone {
		x.aloneMark = &aloneMark{x: x}
	}
	x.ctx, x.cancel = context.WithCancelCause(d.m.ctx)
	return x
}

// postponedError ends a run that has to wait for a known time.
type postponedError struct {
	error
	wait time.Duration
}

// execute runs the handler, and reports how the run has ended.
func (x *execution) execute() {
	defer x.cancel(nil)
	plain, err := x.handle()
	if x.ended.Swap(true) {
		x.d.mail.push(dispatchInput{returned: x.run}) // the run was abandoned meanwhile
		return
	}
	var later postponedError
	switch {
	case err == nil && plain:
		x.report(func(l *protocol.Lanes, _ protocol.Time) { l.Passed(x.run) })
	case err == nil:
		x.report(func(l *protocol.Lanes, _ protocol.Time) { l.Settled(x.run, false) })
	case errors.Is(err, errRefused):
		x.report(func(l *protocol.Lanes, _ protocol.Time) { l.Settled(x.run, true) })
	case errors.Is(context.Cause(x.ctx), ErrFinishing):
		x.report(func(l *protocol.Lanes, now protocol.Time) { l.Postponed(x.run, now+untilStopped) })
	case x.excused(err):
		x.report(func(l *protocol.Lanes, _ protocol.Time) { l.Interrupted(x.run) })
	case errors.As(err, &later):
		x.report(func(l *protocol.Lanes, now protocol.Time) { l.Postponed(x.run, now+later.wait) })
	default:
		x.fail(err)
	}
	x.recordEnd(err)
}

// report passes the run's outcome to the dispatcher's loop.
func (x *execution) report(apply func(*protocol.Lanes, protocol.Time)) {
	x.acked.Store(true)
	x.d.mail.put(dispatchInput{ended: &runReport{x, apply}})
	x.d.queue.reported()
}

func (x *execution) policy() HandlerPolicy { return x.d.m.policyFor(x.run.Entry, x.run.Handler) }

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
		if c, ok := b.Handlers.(commandRouter); ok {
			return c.PolicyFor(e, handler)
		}
	}
	return m.policy(e.Bot, handler)
}

func (x *execution) timeout() time.Duration {
	return cmp.Or(x.policy().Timeout, x.d.m.o.HandlerTimeout)
}

// abandon gives up on a handler that does not return. The handler's goroutine stays behind, and its writes are refused.
func (x *execution) abandon(inv *invocation) {
	inv.starting.Wait()
	if !x.current.CompareAndSwap(inv, nil) || x.ended.Swap(true) {
		return // the handler returned at the same moment
	}
	x.measure(inv, ResultTimedOut)
	x.cancel(errDeadline)
	x.run.Hangs = true
	x.fail(errDeadline)
}

// excused reports whether an error is not the handler's fault: this node has lost contact with the leader, is stopping,
// or is no longer the entry's runner. In the first case it runs the entry again once a leader answers. Otherwise the
// next runner runs the entry from the beginning.
func (x *execution) excused(err error) bool {
	cause := context.Cause(x.ctx)
	return errors.Is(err, ErrNotFresh) || errors.Is(cause, ErrNotFresh) || errors.Is(cause, ErrNotRunner) ||
		errors.Is(cause, errStopping) || x.d.m.ctx.Err() != nil
}

// fail ends an attempt that has failed.
func (x *execution) fail(err error) {
	p := x.policy()
	failures := x.run.Attempt - x.run.Excused
	// If Discord stalled or the node lost its leader, it wasn't the handler that was slow.
	slow := errors.Is(err, errDeadline) && !x.stalledByDiscord && x.d.m.Fresh()
	if slow {
		x.logTimeout()
	}
	f := fsm.HandlerError{
		Handler: x.run.Handler, Err: truncate(x.withCommandName(err.Error()), maxErrorText),
		Limit: x.attemptLimit(err, slow && !x.promisedRetry.Load()),
	}
	limit, spent := x.reachesLimit(f.Limit)
	if limit > 1 && x.run.Excused > 0 { // the log counts the excused attempts, too
		f.Limit = limit + x.run.Excused
	}
	// An interaction is dropped after its last attempt, instead of becoming a dead letter.
	dropped := spent && x.run.Entry.Type == discord.EventInteractionCreate && p.Window > 0
	defer x.recordFailure(err, spent, dropped) // after notifyFailure, which adds to the run's story
	if IsDenied(err) {
		x.logRefusal(f.Err, spent)
		f.Err = fsm.RefusedMark + f.Err
	} else {
		x.logFailure(f.Err, spent, dropped)
	}
	if spent && x.notifyFailure(err, dropped) {
		x.report(func(l *protocol.Lanes, _ protocol.Time) { l.Settled(x.run, false) })
		return
	}
	if dropped {
		// A dead letter would be useless: the interaction would be too old by the time of a retry.
		x.queueAck()
		x.report(func(l *protocol.Lanes, _ protocol.Time) { l.Passed(x.run) })
		return
	}
	wait := cmp.Or(p.Backoff, failBackoff)
	wait = min(wait<<min(failures-1, 16), backoffFactor*wait)
	x.report(func(l *protocol.Lanes, now protocol.Time) { l.Failed(x.run, f, spent, now+wait) })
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

func truncate(s string, n int) string {
	if len(s) > n {
		return s[:n] + "..."
	}
	return s
}

// handle runs the handler, and runs it again after each conflict until its time is used up. A conflict means that a key
// which the handler has read was changed before the commit. plain means that the handler has neither read nor written a
// key. Its acknowledgement then can't conflict, and counts as done once it is proposed.
func (x *execution) handle() (plain bool, err error) {
	var out Outcome
	name := x.run.Handler
	defer func() { out.end(false) }()
	for try := range maxConflictRetries {
		if rebuilt, ok := out.again(); ok {
			out = rebuilt
		} else if out, err = x.invoke(); err != nil {
			return false, err
		}
		if out.Settle != nil {
			var settled bool
			out, settled = out.Settle(x.ctx)
			if !settled {
				x.d.m.o.Metrics.HandlerConflict(x.run.Entry.Bot, name)
				if x.outOfTime() {
					return false, fmt.Errorf("handler %s: timed out while retrying: "+
						"keys that it read kept changing before it could commit", name)
				}
				continue
			}
			if out.Err != nil {
				return false, out.Err
			}
		}
		if len(out.Reads)+len(out.Ranges)+len(out.Writes) == 0 && out.Link.IsZero() {
			x.queueAck()
			out.end(true)
			return true, nil
		}
		res, err := x.commit(x.doneCommand(&out), out.Proposed)
		if res.Code == fsm.Conflict || res.Code == fsm.Gap {
			x.awaitRevision(res.Version)
		}
		if res.Code == fsm.Gap {
			continue // the transaction keeps its place, and is proposed again behind its predecessor
		}
		out.end(err == nil && tookEffect(res))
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
			x.d.m.o.Metrics.HandlerConflict(x.run.Entry.Bot, name)
			if err := x.conflictBackoff(try); err != nil {
				return false, err
			}
			if x.outOfTime() {
				return false, fmt.Errorf("handler %s: timed out while retrying: "+
					"keys that it read kept changing before it could commit", name)
			}
		case fsm.Refused, fsm.Malformed:
			// A retry of the commit would be refused too.
			return false, fmt.Errorf("handler %s: its writes were refused: %s", name, res.Msg)
		default:
			return false, errRefused
		}
	}
	return false, fmt.Errorf("handler %s: gave up after %d conflicts: "+
		"keys that it read kept changing before it could commit", name, maxConflictRetries)
}

// queueAck acknowledges the entry for the handler, without reads, so that nothing can conflict.
func (x *execution) queueAck() { x.d.acks.add(x.run, x.generation) }

// withCommandName prefixes an error with the name of the failed function, if the handler has several.
func (x *execution) withCommandName(err string) string {
	if command := x.d.m.command(x.run.Entry, x.run.Handler); command != "" {
		return command + ": " + err
	}
	return err
}

func (x *execution) doneCommand(out *Outcome) *fsm.Done {
	e := x.run.Entry
	return &fsm.Done{
		Bot: e.Bot, Shard: e.Shard, Pos: e.Pos, Handler: x.run.Handler, Runner: x.d.m.o.Self,
		Reads: out.Reads, Ranges: out.Ranges, Writes: out.Writes, Link: out.Link,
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

// gate returns nil if the run may write to Discord now. It is called before every such write.
func (x *execution) gate() error {
	if x.ctx.Err() != nil {
		return context.Cause(x.ctx)
	}
	if x.ended.Load() {
		return ErrNotRunner
	}
	if !x.d.m.Fresh() {
		return ErrNotFresh
	}
	return nil
}
