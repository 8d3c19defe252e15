package botnode

import (
	"context"
	"errors"
	"fmt"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	disgorest "github.com/disgoorg/disgo/rest"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/interactions"
	"github.com/botnode/botnode/internal/author/refusal"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/shard"
)

// An interaction expires if it has no first answer after three seconds. Its user then sees an error, and may try again,
// so its handler must take no effect. docs/design/late-events.md explains how this file finds that out.

const (
	// measureTimeout bounds the wait for a response that tells Discord's time.
	measureTimeout = time.Second
	// askAgainAfter is how long a run is postponed if Discord hasn't said whether its interaction has expired.
	askAgainAfter = 250 * time.Millisecond
)

// errExpired never reaches a handler: see deadlineOutcome.
var errExpired = errors.New("the interaction has expired")

// deadlineOutcome ends a run whose interaction has expired, or may have.
func deadlineOutcome(err error) shard.Outcome {
	if errors.Is(err, errExpired) {
		return shard.Outcome{Late: true}
	}
	err = fmt.Errorf("can't tell whether the interaction has expired: %w", rest.Redact(err))
	return shard.Outcome{Err: err, Postpone: askAgainAfter}
}

// outcomeWithoutRun is deadlineOutcome, unless the interaction has expired because its handler has crashed a process.
// That is a failure, of which the owner has to hear.
func outcomeWithoutRun(err error, crashes shard.CrashGate) shard.Outcome {
	if crashes != nil && errors.Is(err, errExpired) {
		if crash := crashes.BeforeRerun(0); crash != nil {
			return shard.Outcome{Err: crash}
		}
	}
	return deadlineOutcome(err)
}

// checkDeadlineBeforeRun returns nil if the handler may be called for the event.
func (c *Context) checkDeadlineBeforeRun(h *handler) error {
	if c.entry.Type != discord.EventInteractionCreate || h.anyAge {
		return nil
	}
	now := c.rt.wallFor(c.entry)
	hasWaitedTooLong := interactions.Expired(c.entry, now) || (!c.repeat && interactions.Late(c.entry, now))
	if hasWaitedTooLong && interactions.IsMadeUp(c.interactionID()) {
		return errExpired
	}
	if !c.needsProofOfAnswer(h) {
		return nil
	}
	if hasWaitedTooLong && !c.isRerunWithValidToken() {
		return errExpired // the id's time agrees, so Discord needn't be asked, and a backlog is dropped quickly
	}
	if !c.repeat && c.rt.distance().IsSurelyClosed(c.idAndTime()) {
		return errExpired // it has waited at Discord, or in the socket of a node that is behind
	}
	if c.rt.distance().IsProbablyOpen(c.idAndTime()) && c.hasOpenedModal() {
		return nil // a deferral would cost the user the command, so less proof is needed
	}
	return c.proveAnswer(h)
}

// isRerunWithValidToken reports whether an earlier run may have deferred the interaction, and Discord's clock still
// allows its answer. The node's own clock may have been set since it read the event.
func (c *Context) isRerunWithValidToken() bool {
	distance := c.rt.distance()
	return c.repeat && distance.Measured && distance.Age(c.idAndTime()) < interactions.TokenWindow
}

// checkDeadlineBeforeCommit returns nil if a run may commit. A run that has only announced its answer hasn't heard from
// Discord, and its process may have been paused since the first check.
func (c *Context) checkDeadlineBeforeCommit(h *handler) error {
	hasOnlyAnnounced := len(c.answers) > 0 && !c.api.Answered()
	if !hasOnlyAnnounced || c.acknowledged {
		return nil
	}
	// The commit waits for a deferral that is under way, and the interaction may expire meanwhile.
	if isDeferred := c.cancelDeferral(); isDeferred || !c.needsProofOfAnswer(h) {
		return nil
	}
	return c.proveAnswer(h)
}

// needsProofOfAnswer reports whether the handler may go on only if the interaction has a first answer, or gets one now.
func (c *Context) needsProofOfAnswer(h *handler) bool {
	if h.anyAge || interactions.IsMadeUp(c.interactionID()) {
		return false
	}
	if c.rt.distance().Measured && c.isOpen(h) {
		return false
	}
	c.measureDistance()
	// A step has had its effect at another service. Only the handler can complete or refund that.
	return !c.isOpen(h) && !c.hasStep()
}

// isOpen reports whether the interaction is young enough for a first answer. If botnode can't defer it, a doubt would
// cost the user the command, so less proof is needed.
func (c *Context) isOpen(h *handler) bool {
	id, now := c.idAndTime()
	distance := c.rt.distance()
	if distance.IsSurelyOpen(id, now) {
		return true
	}
	return !c.mayDeferInDoubt(h) && distance.IsProbablyOpen(id, now)
}

// mayDeferInDoubt reports whether whoever answers the interaction can follow a deferral by botnode.
func (c *Context) mayDeferInDoubt(h *handler) bool {
	return c.getsDeferral(h, 0) && !c.rt.bot.leavesToOtherHandlers(c.entry.Raw)
}

// idAndTime returns the interaction's id, and the node's time without what a test doesn't count toward the deadline.
func (c *Context) idAndTime() (discord.Snowflake, time.Time) {
	id := discord.Snowflake(c.interactionID())
	return id, c.rt.wall().Add(-c.rt.node.Load().Excused(id.Time()))
}

// measureDistance gets Discord's time, unless this node has had a response of late.
func (c *Context) measureDistance() {
	ctx, cancel := context.WithTimeout(c, measureTimeout)
	defer cancel()
	c.rt.node.Load().Warm(ctx, c.rt.name)
	// Warm doesn't wait for a request that is under way. If no response comes, the interaction stays in doubt.
	_ = pause.Until(ctx, func() bool { return c.rt.distance().Measured })
}

// hasStep reports whether this run or an earlier one has begun a step.
func (c *Context) hasStep() (found bool) {
	c.steps.mu.Lock()
	found = len(c.steps.byName) > 0
	c.steps.mu.Unlock()
	c.rt.readBot(func(b *fsm.Bot) { found = found || b.HasStep(c.entry.Pos) })
	return found
}

// proveAnswer sends a deferral, whose response says whether the interaction is still open, has been answered, or has
// expired. It returns errExpired in the last case.
func (c *Context) proveAnswer(h *handler) error {
	var err error
	switch {
	case c.isAutocomplete():
		return errExpired // it can't be deferred, and nothing follows its first answer
	case c.mayDeferInDoubt(h):
		err = c.deferNow(h)
	default:
		err = c.deferTooLate()
	}
	if disgorest.IsJSONErrorCode(err, rest.CodeUnknownInteraction) {
		return c.findAnswer()
	}
	isAnswered := err == nil || disgorest.IsJSONErrorCode(err, rest.CodeAcknowledged)
	if !isAnswered && refusal.Of(err) == refusal.Temporary {
		return err
	}
	c.acknowledged = isAnswered
	return nil // the handler's own answer will meet any other refusal, and report it
}

// findAnswer is for an interaction that Discord calls unknown, which it may also do if there is a first answer already.
// Only an interaction with an answer has a webhook. findAnswer returns errExpired if there is none.
func (c *Context) findAnswer() error {
	client, err := c.rt.bot.REST()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.api.Observed(context.Background()), deferTimeout)
	defer cancel()
	a := c.toUser(dgo.MessageCreate{})
	_, err = client.GetInteractionResponse(a.Application, a.Token, disgorest.WithCtx(ctx))
	err = unlessGone(err)
	if err != nil && (isUnanswered(err) || refusal.Of(err) != refusal.Temporary) {
		return errExpired
	}
	c.acknowledged = err == nil
	return err
}

// deferNow defers the interaction, unless this node has done so.
func (c *Context) deferNow(h *handler) error {
	if c.cancelDeferral() {
		return nil
	}
	result := make(chan error, 1)
	c.rt.deferrals.Plan(uint64(c.interactionID()), 0, func() bool {
		err := c.sendDeferral(c.kindOfDeferral(h))
		result <- err
		return err == nil
	})
	select {
	case err := <-result:
		c.cancelDeferral() // waits until the outcome is recorded
		return err
	case <-c.Done():
		return context.Cause(c)
	}
}

// deferTooLate sends a deferral when Discord can only refuse it, since the handler wouldn't expect one.
func (c *Context) deferTooLate() error {
	if err := pause.For(c, c.rt.distance().UntilClosed(c.idAndTime())); err != nil {
		return err
	}
	return c.sendDeferral(false, true)
}
