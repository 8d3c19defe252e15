package shard

import (
	"cmp"
	"context"
	"errors"
	"time"
)

// A handler that fails is tried again, up to a limit. While it runs, a handler can ask whether a failure would be its
// last (IsFinal), for example to refund its user only then. This file has the rules for that answer, which also decide
// what happens after a real failure.
//
// An execution, x, is one attempt of a handler at an event, and an invocation is one call of the handler's function
// within that attempt. An attempt is "excused" if it ended through no fault of the handler, as when its node lost
// contact with the leader. Excused attempts don't count toward the limit.

// attemptLimit returns after how many failures the handler is given up, if this attempt fails with err; 0 for the
// bot's default. slow says that the handler has run out of time by its own fault.
func (x *execution) attemptLimit(err error, slow bool) uint32 {
	p := x.policy()
	hopeless := errors.Is(err, ErrNoHandler) || errors.Is(err, ErrUnreadable) || errors.Is(err, ErrFinal)
	finalTimeout := slow && p.FinalTimeout
	// expired means that the handler's interaction would expire before another attempt ended. The limit 1 makes this
	// failure the last.
	if hopeless || x.expired() || finalTimeout {
		return 1
	}
	return uint32(max(0, p.Attempts))
}

// reachesLimit takes a result of attemptLimit. It returns that limit, with 0 replaced by the bot's default, and whether
// a failure of this attempt reaches the limit.
func (x *execution) reachesLimit(limit uint32) (_ uint32, spent bool) {
	limit = cmp.Or(limit, x.d.m.maxAttempts(x.run.Entry.Bot))
	return limit, limit > 0 && x.run.Attempt-x.run.Excused >= limit
}

// stalledBy reports whether an invocation has spent most of its time on requests to Discord. A timeout is then not the
// handler's fault.
func (inv *invocation) stalledBy(out *Outcome) bool {
	// The clock of the handler's timeout is paused while the handler waits for a rate limit. Those pauses can't have
	// caused a timeout, so they are taken out of both the requests' time and the whole time.
	paused := inv.waits.ctx.pausedSoFar()
	inRequests := out.Waited - paused
	total := time.Since(inv.since) - paused
	return inRequests > total/2
}

// IsFinal implements Attempts. It predicts what invoke, execute and fail would make of the outcome, so it has to make
// the same checks as they do. The handler may act on the answer, so IsFinal also records it as a promise to the
// handler.
func (x *execution) IsFinal(out Outcome) bool {
	inv := x.current.Load()
	// A run that is cancelled, excused or postponed doesn't count as a failure at all.
	if inv == nil || x.ctx.Err() != nil || x.excused(out.Err) || out.Postpone > 0 {
		return false
	}
	timedOut := errors.Is(inv.waits.ctx.Err(), context.DeadlineExceeded)
	// Fresh means that a leader has answered this node recently. A node that isn't fresh writes nothing to Discord, so
	// a timeout there isn't the handler's fault either.
	slow := timedOut && !inv.stalledBy(&out) && x.d.m.Fresh()
	_, spent := x.reachesLimit(x.attemptLimit(out.Err, slow))
	// After a promised end, a conflict at the commit always gets the handler another invocation, so that its refund
	// isn't lost (outOfTime). After a promised retry, a timeout no longer makes this attempt the last (fail).
	x.promisedEnd.Store(spent)
	x.promisedRetry.Store(!spent)
	return spent
}
