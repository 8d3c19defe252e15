package protocol

import "github.com/botnode/botnode/discord"

// resumeFailures counts a session's failed RESUMEs since its last successful one. It counts within one epoch, since
// failures from before another node had the shard are stale. Discord doesn't always say that a session is over: it
// may close the connection at each RESUME, or never answer.
type resumeFailures struct {
	sid     string
	epoch   uint64
	since   Time // time of the first failed RESUME
	own     int  // failures at the session's own address, which may itself be gone
	general int  // failures at Discord's general address

	refusals int // see recordRefusal
}

// maxResumeFailures is how many failures at each address it takes to give up a session.
const maxResumeFailures = 2

// firstResumeDivisor shortens the wait for the answer to a first RESUME. Trying again costs only a round trip, and a
// Discord that is merely slow gets the whole of Timing.Answer at the later tries.
const firstResumeDivisor = 3

// isFirstResume reports whether no RESUME of the current connection's session has failed since its last event.
func (o *Owner) isFirstResume() bool {
	r := &o.resumeFailures
	return r.since == 0 || r.sid != o.conn.sid || r.epoch != o.conn.epoch
}

// recordResumeFailure records that the current connection ended with its RESUME unanswered. silent says that it timed
// out. recordResumeFailure reports whether the session counts as lost: both addresses have been tried, and a transient
// failure at Discord has had time to pass.
func (o *Owner) recordResumeFailure(now Time, silent bool) bool {
	c := &o.conn
	r := &o.resumeFailures
	if c.phase != Resuming {
		return false
	}
	hasWaitedInFull := silent && !o.isFirstResume()
	r.resetUnless(c.sid, c.epoch)
	if r.since == 0 {
		r.since = c.since
	}
	weight := 1
	if hasWaitedInFull { // one timeout of half a minute is enough
		weight = maxResumeFailures
	}
	if silent { // try the other address next
		o.failures = max(o.failures, 1)
	}
	if c.general {
		r.general += weight
	} else {
		r.own += weight
	}
	generalFailed := r.general >= maxResumeFailures
	ownFailed := r.own >= maxResumeFailures || o.view.URL == ""
	return generalFailed && ownFailed && now >= r.since+o.Timing.Forgotten
}

// resetUnless resets the count if the session or epoch has changed.
func (r *resumeFailures) resetUnless(sid string, epoch uint64) {
	if r.sid != sid || r.epoch != epoch {
		*r = resumeFailures{sid: sid, epoch: epoch}
	}
}

// recordDialFailure counts a failed dial of the session's own address as a failed RESUME, since that address may be
// gone forever. A failed dial of the general address doesn't count: a session isn't given up while Discord can't be
// reached at all.
func (o *Owner) recordDialFailure() {
	if o.conn.phase == Dialing && !o.conn.general {
		o.resumeFailures.resetUnless(o.view.SID, o.conn.epoch)
		o.resumeFailures.own++
	}
}

// abandonSession gives up a session that Discord has ended, or doesn't resume.
func (o *Owner) abandonSession() {
	o.sessionLost()
	o.failures = 0 // the dials succeeded, so the next one needs no backoff
}

// Discord may not let a session change its address. After refusalsToReport refusals the new owner tells the leader,
// which undoes a planned move. If the shard is still here after refusalsToGiveUp, which takes 3 to 7 s with the waits
// between them, it gets a new session. That needs an earlier move that was undone, because in an outage Discord closes
// RESUMEs in the same way, and accepts them later.
const (
	refusalsToReport = 3
	refusalsToGiveUp = 8
)

// recordRefusal counts a close with 4000 that answers the RESUME of a session from another node. It reports whether the
// session counts as lost.
func (o *Owner) recordRefusal(in Closed) bool {
	if o.conn.phase != Resuming || in.Code != discord.CloseUnknownError || !o.view.AwaitsResume {
		return false
	}
	r := &o.resumeFailures
	r.resetUnless(o.conn.sid, o.conn.epoch)
	r.refusals++
	if r.refusals >= refusalsToReport {
		o.emit(ResumeRefused{Epoch: o.conn.epoch})
	}
	return r.refusals >= refusalsToGiveUp && o.view.MovesAreRefused
}
