package protocol

import (
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// This file has what an Owner does with each Input.

func (Tick) step(*Owner, Time) {}

func (in CaughtUp) step(o *Owner, _ Time) {
	if in.Conn == o.conn.id {
		o.conn.catchUpAnswered()
	}
}

func (Restart) step(o *Owner, now Time) {
	if o.stopped {
		o.stopped = false
		o.failures = 0
		o.retryAt = now
	}
}

// step takes over a new view, and resets what the change has made obsolete.
func (in Applied) step(o *Owner, now Time) {
	old := o.view
	o.view = in.View
	o.freshUntil = in.FreshUntil
	o.withheld &= in.View.Intents
	o.updateFull()
	if old.ConfigRev != in.View.ConfigRev || old.Epoch != in.View.Epoch {
		// What Discord rejected permanently may be allowed now, or an operator has reconnected the shard to find out.
		Restart{}.step(o, now)
		o.next.retryAt = min(o.next.retryAt, now)
	}
	if old.Epoch != in.View.Epoch && (o.contest.wait > 0 || o.wasRefused) {
		// The wait was for an earlier ownership.
		o.contest.wait = 0
		o.wasRefused = false
		o.retryAt = now
	}
	if old.Epoch != in.View.Epoch && o.resumeFailures.refusals > 0 {
		o.resumeFailures = resumeFailures{}
		o.failures = 0 // or the next move to this node would take much longer to fail
		o.retryAt = now
	}
	if old.Announced != in.View.Announced {
		o.next.retryAt = min(o.next.retryAt, now) // a new announcement asks for another attempt
	}
	if old.SID != "" && in.View.SID == "" && o.lostSID != old.SID {
		// A command, perhaps an operator's, has ended the session. Start the next one now.
		o.stopped = false
		o.failures = 0
		o.retryAt = now
	}
	if old.Generation != in.View.Generation {
		o.fencedEpoch = 0
		o.preparedEpoch = 0
		o.releasedEpoch = 0
		o.lostSID = ""
		o.permitRelease = nil
	}
	if o.permitRelease != nil && !o.releaseIsOutstanding() {
		o.permitRelease = nil // the ReleasePermit was applied, even if its answer was lost
	}
	c := &o.conn
	if c.readyPending && c.sid != "" && o.view.SID == c.sid {
		c.readyPending = false
		c.phase = Live
		o.failures = 0
		o.inflight = nil
	}
	connectedToSession := c.bound && o.view.SID == c.sid
	if connectedToSession || o.sessionEnded() {
		o.trim(o.view.C)
	}
}

// releaseIsOutstanding reports whether the applied state still has the permit that o.permitRelease gives back.
func (o *Owner) releaseIsOutstanding() bool {
	release, _ := o.permitRelease.cmd.(*fsm.ReleasePermit)
	return o.view.HasPermit && o.view.Permit.Ask == release.Ask && o.view.Permit.Shard == o.Shard
}

func (in Connected) step(o *Owner, _ Time) {
	if in.Conn != o.conn.id || o.conn.phase != Dialing {
		return
	}
	o.conn.phase = Hello
	o.dialingSince = 0
	if o.conn.epoch > o.view.Epoch && !o.speculative {
		o.emit(Prepared{Epoch: o.conn.epoch})
	}
}

func (in ReadyRead) step(o *Owner, now Time) {
	c := &o.conn
	if in.Conn != c.id || c.phase != Identifying || c.readyPending {
		return
	}
	if in.SID == "" {
		o.drop() // a READY without a session can't be resumed: start again
		o.failures++
		o.retryAt = now + max(o.backoff(), time.Second)
		return
	}
	c.readyPending = true
	c.sid = in.SID
	c.lastSeq = in.S
	o.inflight = o.propose(&fsm.Ready{
		Bot: o.Bot, Shard: o.Shard, Epoch: c.epoch, SID: in.SID, URL: in.URL, S: in.S, At: in.At, Raw: in.Raw,
		After: c.sessionsBefore, Intents: c.intents,
	})
}

func (in EventRead) step(o *Owner, now Time) {
	c := &o.conn
	if in.Conn != c.id || c.sid == "" || in.Event.S <= c.lastSeq {
		return
	}
	ev := bufEvent{Event: in.Event, prev: c.lastSeq, at: in.At, due: o.dueAt(now, &in)}
	if len(o.buf) == 0 || ev.due < o.bufDueAt {
		o.bufDueAt = ev.due
	}
	if c.mayJump {
		ev.jump = in.Event.S > c.lastSeq+1
		c.mayJump = false
		if c.phase == Resuming {
			c.phase = Live
			o.failures = 0
			o.resumeFailures = resumeFailures{}
		}
	}
	c.lastSeq = in.Event.S
	if in.Event.Type == discord.EventInteractionCreate {
		c.lastInteraction = in.Event.S
	}
	o.buf = append(o.buf, ev)
	o.bufBytes += ev.size()
	o.next.recordOld(now, o.Shard, &ev.Event)
}

func (in Invalidated) step(o *Owner, now Time) {
	c := &o.conn
	if in.Conn != c.id || c.phase == Idle {
		return
	}
	o.flushBeforeClose(now)
	o.emit(Drop{Conn: c.id})
	// Events are lost until the next session begins, so it begins at once. The leader's permits space out the starts.
	if hadSession := c.phase == Resuming || c.phase == Live; hadSession && !in.Resumable {
		o.abandonSession()
		o.retryAt = now
		return
	}
	// A request that Discord has refused is repeated after a random time of 1 to 5 s.
	least := time.Second + time.Duration(o.Rand()*4*float64(time.Second))
	if c.phase == Live {
		least = o.recordInterruption(now)
	}
	switch {
	case !in.Resumable:
		o.sessionLost()
	case o.recordResumeFailure(now, false):
		o.abandonSession()
	default:
		o.reset()
	}
	o.failures++
	o.retryAt = now + max(o.backoff(), least)
}

func (in ReconnectAsked) step(o *Owner, now Time) {
	if in.Conn != o.conn.id || o.conn.phase == Idle {
		return
	}
	o.flushBeforeClose(now)
	least := o.recordInterruption(now)
	if o.recordResumeFailure(now, false) {
		o.emit(Drop{Conn: o.conn.id})
		o.abandonSession()
	} else {
		o.drop()
	}
	o.failures++ // avoids a tight loop if Discord sends op 7 on every connection
	o.retryAt = now + max(o.backoff(), least)
}

func (in Closed) step(o *Owner, now Time) {
	if in.Conn == o.conn.id && o.conn.phase != Idle {
		if o.withholdIntents(in, &o.conn) {
			in.Verdict = discord.VerdictNewSession
		}
		o.handleClose(now, in)
	}
}

func (in Answered) step(o *Owner, now Time) {
	o.handleEarlierAnswer(in)
	switch {
	case o.permitRelease != nil && in.ID == o.permitRelease.id:
		if in.Unknown {
			o.permitRelease.scheduleRetry(now + o.Timing.Retry)
			return
		}
		// Wait for the applied state to show the ReleasePermit. Without this delay a lagging node would propose it
		// again on every round trip.
		o.permitRelease.scheduleRetry(now + o.Timing.Ask)
	case o.inflight != nil && in.ID == o.inflight.id:
		switch {
		case in.TooLarge && o.skipOversized():
			return
		case in.TooLarge && o.skipOversizedRepair():
			return
		case in.TooLarge:
			o.inflight.scheduleRetry(now + largeRetry)
			return
		case in.Unknown:
			o.inflight.scheduleRetry(now + o.Timing.Retry)
			return
		}
		o.handleResult(now, in.Result)
	}
}

func (f *proposal) scheduleRetry(at Time) {
	f.awaitsRetry = true
	f.retryAt = at
}

// handleResult handles the definite answer to the proposal in o.inflight.
func (o *Owner) handleResult(now Time, r fsm.Result) {
	f := o.inflight
	o.inflight = nil
	switch cmd := f.cmd.(type) {
	case *fsm.Succeed:
		o.handleSucceedResult(now, f, r)
		return
	case *fsm.Repair:
		o.handleRepairResult(now, cmd, r.Code)
		return
	}
	switch r.Code {
	case fsm.OK, fsm.Old:
		switch f.cmd.(type) {
		case *fsm.Ready:
			// Only the applied state makes the connection live. Keep the proposal in flight until then, so that no
			// events overtake READY.
			if o.conn.readyPending {
				o.inflight = f
			}
		case *fsm.Events:
			o.trim(r.C)
		case *fsm.Settle:
			o.settleProposedAt = now // the applied state will show it
		case *fsm.Lost:
			f.scheduleRetry(now + o.Timing.Ask) // retry unless the applied state shows it first
			o.inflight = f
		}
	case fsm.Gap:
		if !o.covers(r.C) {
			o.drop()
			o.discard(len(o.buf))
			o.retryAt = now
		}
	default: // Fenced, Refused, StaleGeneration: the applied state will show the reason
		if _, lost := f.cmd.(*fsm.Lost); lost {
			f.scheduleRetry(now + o.Timing.Ask)
			o.inflight = f
			return
		}
		if r.Code == fsm.Fenced && r.Epoch > o.conn.epoch {
			o.fencedEpoch = max(o.fencedEpoch, o.conn.epoch)
		}
		o.drop()
		o.discard(len(o.buf))
		o.retryAt = now + o.Timing.Retry
	}
}
