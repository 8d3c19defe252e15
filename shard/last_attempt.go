package shard

import (
	"cmp"
	"context"
	"errors"
	"time"
)

// attemptLimit returns after how many failures the handler is given up, if this attempt fails with err; 0 for the
// bot's default. slow says that the handler has run out of time by its own fault.
func (x *execution) attemptLimit(err error, slow bool) uint32 {
	p := x.policy()
	hopeless := errors.Is(err, ErrNoHandler) || errors.Is(err, ErrUnreadable) || errors.Is(err, ErrFinal)
	finalTimeout := slow && p.FinalTimeout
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

// stalledBy reports whether an invocation has spent most of its time on requests to Discord.
func (inv *invocation) stalledBy(out *Outcome) bool {
	paused := inv.waits.ctx.pausedSoFar()
	return out.Waited-paused > (time.Since(inv.since)-paused)/2
}

// IsFinal implements Attempts. It predicts what invoke, execute and fail would make of the outcome, so it has to make
// the same checks as they do.
func (x *execution) IsFinal(out Outcome) bool {
	inv := x.current.Load()
	if inv == nil || x.ctx.Err() != nil || x.excused(out.Err) || out.Postpone > 0 {
		return false
	}
	timedOut := errors.Is(inv.waits.ctx.Err(), context.DeadlineExceeded)
	slow := timedOut && !inv.stalledBy(&out) && x.d.m.Fresh()
	_, spent := x.reachesLimit(x.attemptLimit(out.Err, slow))
	x.promisedEnd.Store(spent)
	x.promisedRetry.Store(!spent)
	return spent
}
