package protocol

import (
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/deferral"
)

// staleAfter is the age at which an interaction can't be answered any more. Discord allows three seconds.
const staleAfter = 2800 * time.Millisecond

// syncWithin bounds one attempt to learn of the deferrals that other nodes have committed.
const syncWithin = 5 * time.Second

// isStale reports whether an event is an interaction that is too old for a first answer, by the applied state.
func (c *Copy) isStale(v *view, e *fsm.Entry) bool {
	if e.Type != discord.EventInteractionCreate {
		return false
	}
	was, _ := v.consumer.Opened(e.Pos)
	answered := was.Answered
	var r deferral.Record
	if in := c.interaction(e); in != nil {
		r = v.bot.Deferral(in.name)
		answered = answered || (in.answered && c.supervisor != nil)
	}
	limit := staleAfter.Milliseconds()
	switch {
	case answered || (r.Outcome == deferral.Preceded && c.supervisor != nil):
		limit = fsm.InteractionLife
	case r.MayBeDeferred():
		limit = deferredLife.Milliseconds()
	}
	return c.host.at.Wall-e.At >= limit
}

// skipStale is isStale, and counts the interaction as skipped.
func (c *Copy) skipStale(v *view, e *fsm.Entry) bool {
	if !c.isStale(v, e) {
		return false
	}
	c.counters.Stale++
	c.host.emit(Skipped{Copy: c.ID, Entry: e, WorkerDown: c.supervisor != nil && e.Pos <= c.takeover})
	c.dirty = true
	return true
}

// mayHaveUnseenDeferral reports whether an interaction looks stale, though another node may have deferred it: this
// node may be seconds behind the log. The copy holds such an event until that is known. Later events don't wait for it,
// or a stream of them could keep the copy three seconds behind for good.
func (c *Copy) mayHaveUnseenDeferral(v *view, e *fsm.Entry) bool {
	in := c.interaction(e)
	if in == nil || c.plain || !v.consumer.Defers || !c.isStale(v, e) || v.bot.Deferral(in.name).Type != 0 {
		return false
	}
	if kind, _ := in.Guess(v.bot.History(in.Command)); kind == 0 {
		return false // no node defers it
	}
	h := c.host
	lastChance := h.at.Now - millis(h.at.Wall-e.At) + answerWindow
	return !h.hasAppliedAllOf(lastChance)
}

// logSync is how a host learns that its applied state is complete up to some time.
type logSync struct {
	call    *Call
	began   Time // of call
	done    bool // a call has succeeded
	upTo    Time // when the last successful call began
	retryAt Time
}

// hasAppliedAllOf reports whether the applied state has all that was committed by a time. If that isn't known, it finds
// out for a later Step.
func (h *Host) hasAppliedAllOf(t Time) bool {
	s := &h.logSync
	switch {
	case s.call.succeeded():
		s.done = true
		s.upTo = s.began
		s.call = nil
	case s.call.failed():
		s.retryAt = h.at.Now + RetryAfter
		s.call = nil
	}
	if s.done && s.upTo >= t {
		return true
	}
	if s.call == nil && h.due(max(t, s.retryAt)) {
		s.call = &Call{}
		s.began = h.at.Now
		h.emit(Sync{Call: s.call, Within: syncWithin})
	}
	return false
}
