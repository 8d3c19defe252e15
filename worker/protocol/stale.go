package protocol

import (
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
)

// Discord accepts the first answer to an interaction for three seconds only. After that the user has seen an error, and
// a program that ran the interaction would do its work and then fail. So a copy skips such a stale interaction, unless
// it was answered or deferred in time.

// staleAfter is the age at which an interaction can no longer get its first answer in time.
const staleAfter = 2800 * time.Millisecond

// isStale reports whether an event is an interaction that is too old to run, judging by the state that this node has
// applied. knownAsAnswered means that the caller knows of a first answer which the consumer may not have recorded.
func (c *copyBase) isStale(v *view, e *fsm.Entry, knownAsAnswered bool) bool {
	if e.Type != discord.EventInteractionCreate {
		return false
	}
	age := millis(c.host.at.Wall - e.At)
	// An interaction that has had its first answer can be continued for as long as its token is valid.
	if earlier, _ := v.consumer.Opened(e.Pos); earlier.Answered || knownAsAnswered {
		return age >= millis(fsm.InteractionLife)
	}
	if in := c.interaction(e); in != nil {
		// One whose deferral Discord has accepted can be answered until shortly before that.
		record := v.bot.Deferral(in.recordName)
		if record.MayBeDeferred() && record.Outcome != deferral.Unsent {
			return age >= deferredLife
		}
		if record.Outcome == deferral.Expired {
			return true
		}
	}
	return age >= staleAfter
}

// skip counts a stale interaction as skipped. workerWasDown means that no copy served when the interaction came.
func (c *copyBase) skip(e *fsm.Entry, workerWasDown bool) {
	c.reports.counters.Stale++
	c.reports.progressChanged = true
	c.host.emit(Skipped{Copy: c.ID, Entry: e, WorkerDown: workerWasDown})
}

// isStaleForWorker is isStale for a worker. It also counts two kinds of first answer that the consumer may not have
// recorded: one that went through this node, and one that the record of a deferral tells of.
func (r *interactionRuns) isStaleForWorker(v *view, e *fsm.Entry) bool {
	answered := false
	if in := r.interaction(e); in != nil {
		record := v.bot.Deferral(in.recordName)
		answered = in.Answered() || record.Answered || record.Outcome == deferral.Preceded
		earlier, _ := v.consumer.Opened(e.Pos)
		if !answered && !earlier.Answered && r.hasExpiredByID(v, in) {
			return true
		}
	}
	return r.isStale(v, e, answered)
}

// hasExpiredByID reports whether an interaction is older than its reading shows, as when Discord replays it after an
// outage, and has had no deferral in time.
func (r *interactionRuns) hasExpiredByID(v *view, in *Interaction) bool {
	distance := r.host.interactionsOf(in.Bot).distance
	distance.Measured = true // until a response tells of Discord's clock, the node's own has to do
	isExpired := distance.Age(in.ID, time.UnixMilli(r.host.at.Wall)) >= answerWindow
	return isExpired && !v.bot.Deferral(in.recordName).Outcome.MayHaveBeenAccepted()
}

// skipIfStale skips an event if it is a stale interaction, and reports whether it has.
func (r *interactionRuns) skipIfStale(v *view, e *fsm.Entry) bool {
	if !r.isStaleForWorker(v, e) {
		return false
	}
	r.skip(e, r.status.cameBeforeTakeover(e.Pos))
	r.host.measure(r.Ref.Bot) // the node's clock may have been set since the last time
	return true
}

// hasDeferralInDoubt reports whether an interaction looks stale, although Discord may have accepted a deferral for it.
// The deferral's record may have no outcome yet. Or this node may be seconds behind the log, and not have the record,
// so that it first has to apply all that was committed by the interaction's deadline.
func (r *interactionRuns) hasDeferralInDoubt(v *view, e *fsm.Entry) bool {
	in := r.interaction(e)
	if in == nil || !v.bot.WorkerDefers() || !r.isStaleForWorker(v, e) {
		return false
	}
	if v.bot.Deferral(in.recordName).Type != 0 {
		return r.awaitsOutcome(v, e, deferredLife)
	}
	h := r.host
	mayBeDeferred := in.Deferral(v.bot.History(in.Command)) != 0
	return mayBeDeferred && !h.hasAppliedAllOf(h.at.Now-millis(h.at.Wall-e.At)+answerWindow)
}

// awaitsOutcome reports whether an interaction is below an age, and has a deferral without a response of Discord.
func (c *copyBase) awaitsOutcome(v *view, e *fsm.Entry, longest time.Duration) bool {
	in := c.interaction(e)
	if in == nil {
		return false
	}
	record := v.bot.Deferral(in.recordName)
	awaits := record.Type != 0 && record.Outcome == deferral.Unsent && millis(c.host.at.Wall-e.At) < longest
	if awaits && !in.watch.listed { // the record may have been committed when all nodes had ceased to expect it
		c.host.interactionsOf(in.Bot).startWatching(in)
	}
	return awaits
}

// syncWithin bounds one attempt to catch up with the log.
const syncWithin = 5 * time.Second

// logSync is how a host learns that it has applied everything that was committed up to some time.
type logSync struct {
	// call is the Sync that is under way, or nil. It began at callBeganAt.
	call        *Call
	callBeganAt Time
	// hasSucceeded means that a Sync has succeeded. The last such Sync began at completeUpTo.
	hasSucceeded bool
	completeUpTo Time
	retryAt      Time
}

// hasAppliedAllOf reports whether this node has applied all that was committed by the time t. If that isn't known yet,
// it asks for a Sync, so that a later Step knows.
func (h *Host) hasAppliedAllOf(t Time) bool {
	s := &h.logSync
	switch {
	case s.call.succeeded():
		s.hasSucceeded = true
		s.completeUpTo = s.callBeganAt
		s.call = nil
	case s.call.failed():
		s.retryAt = h.at.Now + RetryAfter
		s.call = nil
	}
	if s.hasSucceeded && s.completeUpTo >= t {
		return true
	}
	if s.call == nil && h.due(max(t, s.retryAt)) {
		s.call = &Call{}
		s.callBeganAt = h.at.Now
		h.emit(Sync{Call: s.call, Within: syncWithin})
	}
	return false
}
