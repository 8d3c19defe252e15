package protocol

import "time"

// Deadline returns the next instant at which the owner wants a Tick, and
// whether there is one. now is the time of its last Step.
func (o *Owner) Deadline(now Time) (Time, bool) {
	next := Time(-1)
	sooner := func(t Time) {
		if t <= now {
			return
		}
		if next < 0 || t < next {
			next = t
		}
	}
	for _, f := range []*proposal{o.inflight, o.permitRelease} {
		if f != nil && f.awaitsRetry {
			sooner(f.retryAt)
		}
	}
	if o.inflight == nil {
		sooner(o.waitsUntil())
	}
	if at, may := o.followAt(now); may {
		sooner(at)
	}
	if at := o.strandedAt(); at >= 0 {
		sooner(at)
	}
	if at, waits := o.handshakeDeadline(); waits {
		sooner(at)
		if c := &o.conn; c.phase == Identifying && !c.lateReported {
			sooner(c.since + o.Timing.Late)
		}
	}
	for _, deadline := range []func() (Time, bool){o.successorAt, o.settleAt, o.repairAt} {
		if at, waits := deadline(); waits {
			sooner(at)
		}
	}
	switch o.conn.phase {
	case Idle:
		sooner(o.retryAt)
	case Hello:
		sooner(o.preparedUntil)
		if o.mayBeDeposed() {
			sooner(now + o.Timing.Retry)
		}
		if o.grantSeenAt > 0 {
			sooner(o.grantSeenAt + o.Timing.Handoff)
		}
		if n := len(o.asks); n > 0 {
			sooner(o.asks[n-1].at + o.Timing.Ask)
		}
	}
	return next, next >= 0
}

// NextTry returns the time of a disconnected shard's next attempt, or 0 if that is now or unknown. A new session
// waits until permit, the earliest time at which the leader gives one.
func (o *Owner) NextTry(now, permit Time) Time {
	at := o.retryAt
	if o.Phase() == Hello && o.view.SID == "" {
		at = permit
	}
	if !o.Mine() || o.stopped || o.Phase() > Hello || at <= now+time.Second {
		return 0
	}
	return at
}
