package botnode

import (
	"context"
	"errors"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	disgorest "github.com/disgoorg/disgo/rest"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/author/interactions"
	"github.com/botnode/botnode/internal/deferral"
	"github.com/botnode/botnode/shard"
)

// This file keeps an interaction from expiring while its handler is slow or waits for a retry, and while its
// announced answer waits for the commits of other handlers.

const (
	// deferAfter is the age at which an interaction is deferred for AutoDefer, or for its announcement.
	deferAfter = time.Second
	// minRunBeforeDefer is how long a handler that starts late has for an answer of its own.
	minRunBeforeDefer = 200 * time.Millisecond
	// deferTimeout bounds the request of a deferral.
	deferTimeout = 10 * time.Second
	// failureNoticeTime is what a deferred handler leaves of its token's life, so that its user can hear of a timeout.
	failureNoticeTime = 15 * time.Second
)

// AutoDefer defers a command, a component or a modal that has no answer after a second. The handler then has 15
// minutes, as after [Interaction.Defer], and answers in the usual way. With ephemeral, its answers are private,
// whether they were deferred or not.
//
// It doesn't cover the wait for earlier events under [InOrder], since the handler hasn't started then.
func AutoDefer(ephemeral bool) Option {
	return func(h *handler) { h.autoDefer, h.ephemeral = true, ephemeral }
}

// planDeferral has the event's interaction deferred unless it is answered in time. gate, if set, can forbid that.
func (c *Context) planDeferral(h *handler, gate func() error) {
	if c.handler != InteractionsHandler || c.isAutocomplete() {
		return
	}
	age := c.rt.wallFor(c.entry).Sub(time.UnixMilli(c.entry.At))
	over := c.repeat && age > interactions.AnswerWindow
	// A node of an older version would take the deferral for its handler's own.
	if !h.autoDefer && (over || c.rt.bot.hideErrors || !c.rt.storesAllAnnouncements()) {
		return
	}
	// The answer isn't known yet, and a public deferral would show the channel who has run which command. After
	// a deferred update, a handler that edits its private answer through REST would change the clicked message.
	after := deferral.After
	private := true
	update := false
	if h.autoDefer {
		after, private, update = deferAfter, h.ephemeral, c.source() != 0
	}
	wait := max(c.timeToDeferral(after)-age, minRunBeforeDefer)
	sent := c.rt.deferrals.Plan(uint64(c.interactionID()), wait, func() bool {
		if gate != nil && superseded(gate()) {
			return false
		}
		err := c.sendDeferral(update, private)
		if h.autoDefer && (err == nil || disgorest.IsJSONErrorCode(err, rest.CodeAcknowledged)) {
			c.api.OnDeferred()
		}
		return err == nil
	})
	if sent && h.autoDefer {
		c.api.OnDeferred()
	}
}

// timeToDeferral returns how long after its reading the interaction is deferred, at an age of limit at the latest.
func (c *Context) timeToDeferral(limit time.Duration) time.Duration {
	var distance deferral.Distance
	if n := c.rt.node.Load(); n != nil {
		distance = n.Distance(c.rt.name)
	}
	return distance.Wait(limit, discord.Snowflake(c.interactionID()), time.UnixMilli(c.entry.At))
}

// superseded reports whether a gate's error says that the run is over. A node that has just lost touch with its leader
// still defers: no second try would come in time.
func superseded(err error) bool { return err != nil && !errors.Is(err, shard.ErrNotFresh) }

// endRun keeps a deferral planned if the handler will run again on this node, and has given no answer.
func (c *Context) endRun(h *handler, again bool) {
	if again && !c.api.Answered() && !c.api.Late() {
		c.planDeferral(h, nil) // the run's gate closes now
		return
	}
	c.cancelDeferral()
}

// cancelDeferral drops the plan of planDeferral, and reports whether botnode has deferred the interaction.
func (c *Context) cancelDeferral() (deferred bool) {
	return c.handler == InteractionsHandler && c.rt.deferrals.Cancel(uint64(c.interactionID()))
}

// deferIfCommitWaits defers the interaction that a is the first answer to, unless the run commits soon.
func (c *Context) deferIfCommitWaits(a *announcement) {
	update := a.Update != nil
	c.kv.txn.OnDelay(c.timeToDeferral(deferAfter)-c.Age(), func(context.Context) {
		c.rt.deferrals.Plan(uint64(a.Interaction), 0, func() bool { return c.sendDeferral(update, a.private()) == nil })
	})
}

// sendDeferral defers the event's interaction, from outside of the handler's runs.
func (c *Context) sendDeferral(update, private bool) error {
	client, err := c.rt.bot.REST()
	if err != nil {
		return err
	}
	response := dgo.InteractionResponse{Type: dgo.InteractionResponseTypeDeferredUpdateMessage}
	if !update {
		response.Type = dgo.InteractionResponseTypeDeferredCreateMessage
		response.Data = dgo.MessageCreate{}.WithEphemeral(private)
	}
	ctx, cancel := context.WithTimeout(rest.Safe(c.api.Observed(context.Background())), deferTimeout)
	defer cancel()
	return client.CreateInteractionResponse(c.interactionID(), c.token(), response, disgorest.WithCtx(ctx))
}

// errDeferred is the error of a first answer that can't follow a deferral.
var errDeferred = Final(errors.New("botnode: the interaction was already deferred or answered. " +
	"To show a modal, or to respond through the REST client, do so before any other response, and before botnode " +
	"defers: after two seconds, or sooner if Discord is far"))

// beforeAnswer is called before a run sends a first answer. It refuses that if botnode has deferred the interaction.
func (c *Context) beforeAnswer() error {
	if !c.cancelDeferral() {
		return nil
	}
	c.reply.preempted.Store(true)
	return errDeferred
}

// withdrawDeferral deletes a deferral of botnode's that no answer will follow.
func (c *Context) withdrawDeferral() error {
	if !c.cancelDeferral() {
		return nil
	}
	client, err := c.REST()
	if err != nil {
		return err
	}
	a := c.toUser(dgo.MessageCreate{})
	_, err = a.dropDeferral(client)
	return err
}
