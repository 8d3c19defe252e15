package protocol

import (
	"time"

	"github.com/botnode/botnode/discord"
)

// This file decides when and where an owner dials, and how long it waits after a connection has ended.

// decideIdle dials if this node owns the shard or is about to get it, and nothing says to wait.
func (o *Owner) decideIdle(now Time) {
	if o.stopped {
		return
	}
	epoch := o.view.Epoch
	switch {
	case o.Mine():
		if !o.fresh(now) || now < o.retryAt || o.identifyPaused() || o.sessionEnded() {
			return
		}
	// The shard is about to move to this node, so dial ahead of the grant.
	case o.preparedEpoch > epoch && now < o.preparedUntil && now >= o.retryAt:
		epoch = o.preparedEpoch
	default:
		return
	}
	o.connSeq++
	url := o.view.URL
	// After a failure, every other attempt goes to the general address.
	generalAddressIsNext := o.failures > 1 && o.failures%2 == 0
	if o.view.SID == "" || generalAddressIsNext {
		url = ""
	}
	o.conn = conn{
		id: o.connSeq, phase: Dialing, epoch: epoch, gen: o.view.Generation, general: url == "", api: o.view.API,
	}
	o.emit(Dial{Conn: o.conn.id, URL: url})
}

// checkHandshakeTimeout drops a connection on which Discord doesn't answer RESUME or IDENTIFY. Heartbeats alone could
// keep it open forever.
func (o *Owner) checkHandshakeTimeout(now Time) {
	at, waits := o.handshakeDeadline()
	if !waits {
		return
	}
	if c := &o.conn; c.phase == Identifying && !c.lateReported && now >= c.since+o.Timing.Late {
		c.lateReported = true
		o.emit(Late{})
	}
	if now < at {
		return
	}
	if o.recordResumeFailure(now, true) {
		o.emit(Drop{Conn: o.conn.id})
		o.abandonSession()
	} else {
		o.drop()
	}
	o.failures++
	o.retryAt = now + o.backoff()
}

// handshakeDeadline returns the deadline for an answer to RESUME or IDENTIFY, and whether an answer is pending.
func (o *Owner) handshakeDeadline() (until Time, waits bool) {
	switch c := &o.conn; {
	case c.phase == Resuming && o.isFirstResume():
		return c.since + o.Timing.Answer/firstResumeDivisor, o.Timing.Answer > 0
	case c.phase == Resuming:
		return c.since + o.Timing.Answer, o.Timing.Answer > 0
	case c.phase == Identifying && !c.readyPending:
		return c.since + o.Timing.Ready, o.Timing.Ready > 0
	}
	return 0, false
}

// handleClose handles the end of the connection.
func (o *Owner) handleClose(now Time, in Closed) {
	v := in.Verdict
	if o.speculative && o.conn.epoch > o.view.Epoch {
		// This node only guessed that it would get the shard. That is worth one dial, which doesn't count as a failure.
		o.preparedEpoch = 0
		o.reset()
		return
	}
	dialHasFailed := o.conn.phase == Dialing
	o.recordDialFailure()
	o.flushBeforeClose(now)
	if o.conn.bound && now < o.conn.since+o.Timing.Fresh {
		o.earlyLossAt = now
	}
	least := o.askedWait(in)
	if v == discord.VerdictResume {
		least = max(least, o.recordInterruption(now))
	}
	switch {
	case v == discord.VerdictNewSession:
		o.sessionLost()
	case o.recordRefusal(in):
		o.abandonSession()
	case v == discord.VerdictResume && o.recordResumeFailure(now, false):
		o.abandonSession()
	default:
		o.reset()
	}
	o.failures++
	wait := o.backoff()
	o.wasRefused = in.Refused
	if dialHasFailed && !in.Refused && wait > longestRedialWait {
		wait = longestRedialWait/2 + time.Duration(o.Rand()*float64(longestRedialWait/2))
	}
	o.retryAt = now + max(wait, least)
	if o.Full() { // the backlog is full, so a new connection wouldn't be read anyway
		o.retryAt = max(o.retryAt, now+o.Timing.Full)
	}
	if v == discord.VerdictFatal {
		o.stopped = true
		o.dialingSince = 0
	}
}

// longestRedialWait bounds the wait after a failed dial, which spends none of Discord's allowances. The bot stays down
// for that long after an outage has ended. It doesn't apply to a refused handshake, since more of those may prolong a
// ban.
const longestRedialWait = 3 * time.Second

// askedWait returns the wait that a refused handshake has asked for. It is bounded, since a ban may name hours, and end
// earlier.
func (o *Owner) askedWait(in Closed) time.Duration { return min(in.RetryAfter, o.Timing.Pause) }

// backoff grows with consecutive failures. The first retry is immediate, since a cut connection can usually be
// resumed at once.
func (o *Owner) backoff() time.Duration {
	if o.failures <= 1 {
		return 0
	}
	return o.waitAfter(o.failures - 1)
}

// waitAfter returns the nth of a series of waits that double, with jitter.
func (o *Owner) waitAfter(n int) time.Duration {
	d := 100 * time.Millisecond << min(n-1, 12)
	d = min(d, o.Timing.BackoffMax)
	return d/2 + time.Duration(o.Rand()*float64(d/2))
}
