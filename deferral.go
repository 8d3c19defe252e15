package botnode

import (
	"context"
	"errors"
	"net/http"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	disgorest "github.com/disgoorg/disgo/rest"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/author/interactions"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/shard"
)

// To defer an interaction is to tell Discord that the answer will come later. This file defers interactions on behalf
// of their handlers, so that they don't expire while a handler is slow, or waits for a retry.

const (
	// deferAfter is the age at which an interaction is deferred under AutoDefer, or while its announcement waits.
	deferAfter = time.Second
	// minRunBeforeDefer is the least time that a handler gets to answer by itself, even if it starts late.
	minRunBeforeDefer = 200 * time.Millisecond
	// deferTimeout bounds the request of a deferral.
	deferTimeout = 10 * time.Second
	// failureNoticeTime is how long before the expiry of its token a deferred handler times out. That leaves time to
	// tell the user of the timeout.
	failureNoticeTime = 15 * time.Second
)

// AutoDefer defers a command, a component or a modal that has no answer after a second. The handler then has 15
// minutes, as after [Interaction.Defer], and answers in the usual way. If ephemeral is true, the handler's answers are
// private, whether they were deferred or not.
//
// AutoDefer doesn't help an interaction that waits for earlier events under [InOrder], since its handler hasn't started
// yet.
func AutoDefer(ephemeral bool) Option {
	return func(h *handler) {
		h.autoDefer = true
		h.ephemeral = ephemeral
	}
}

// planDeferral arranges for the event's interaction to be deferred unless it is answered in time. gate, if not nil, is
// asked just before the deferral is sent, and can report that this run is over.
func (c *Context) planDeferral(h *handler, gate func() error) {
	if c.handler != InteractionsHandler {
		return
	}
	age := c.rt.wallFor(c.entry).Sub(time.UnixMilli(c.entry.At))
	if !c.getsDeferral(h, age) {
		return
	}
	after := deferral.After
	switch {
	case h.autoDefer:
		after = deferAfter
	case c.hasOpenedModal():
		after = deferral.Latest
	}
	update, private := c.kindOfDeferral(h)
	wait := max(c.timeToDeferral(after)-age, minRunBeforeDefer)
	sent := c.rt.deferrals.Plan(uint64(c.interactionID()), wait, func() bool {
		if gate != nil && superseded(gate()) {
			return false
		}
		err := c.sendDeferral(update, private)
		acknowledged := err == nil || disgorest.IsJSONErrorCode(err, rest.CodeAcknowledged)
		if h.autoDefer && acknowledged {
			c.api.OnDeferred()
		}
		return err == nil
	})
	if sent && h.autoDefer {
		c.api.OnDeferred()
	}
}

// kindOfDeferral says how botnode defers the event's interaction for a handler.
func (c *Context) kindOfDeferral(h *handler) (update, private bool) {
	if h.autoDefer {
		return c.source() != 0, h.ephemeral
	}
	// Without AutoDefer the deferral is a private message. The answer isn't known yet, and a public deferral would show
	// the channel who has run which command. A deferred update won't do either: a handler that then edits its private
	// answer through REST would change the clicked message.
	return false, true
}

// checkEarlierCrash returns a final error if an earlier attempt has crashed its process. Finding that out may take
// seconds, which the planned deferral covers. An interaction without one waits only while it can still be answered.
func (c *Context) checkEarlierCrash(h *handler, crashes shard.CrashGate) error {
	if crashes == nil {
		return nil
	}
	age := c.Age()
	mayExpire := c.entry.Type == discord.EventInteractionCreate && age < interactions.AnswerWindow
	if mayExpire && !c.getsDeferral(h, age) {
		return crashes.BeforeRerun(c.timeToDeferral(deferral.After) - age)
	}
	return crashes.BeforeRerun(shard.RestartWait)
}

// getsDeferral reports whether the event is an interaction that botnode defers for its handler, at this age.
func (c *Context) getsDeferral(h *handler, age time.Duration) bool {
	if c.handler != InteractionsHandler || c.isAutocomplete() {
		return false
	}
	return h.autoDefer || c.defersWithoutOption(age)
}

// surviveDeletedDeferral lets a run answer even if somebody has deleted the public "thinking" of AutoDefer, as a
// handler that purges its channel does.
func (c *Context) surviveDeletedDeferral(h *handler) {
	if c.handler != InteractionsHandler || !h.autoDefer || h.ephemeral || c.source() != 0 {
		return
	}
	transport := c.api.Transport
	c.api.Transport = func() (http.RoundTripper, string, error) {
		next, api, err := transport()
		return rest.ChannelFallback{Interaction: deferral.Parse(c.entry.Raw), API: api, Next: next}, api, err
	}
}

// defersWithoutOption reports whether an interaction of this age is deferred although its handler lacks AutoDefer.
func (c *Context) defersWithoutOption(age time.Duration) bool {
	tooLate := c.repeat && age > interactions.AnswerWindow
	return !tooLate && !c.rt.bot.hideErrors
}

// timeToDeferral returns the age at which the interaction is to be deferred, counted from when it was read from the
// gateway. That is limit at most, and less if requests take long to reach Discord.
func (c *Context) timeToDeferral(limit time.Duration) time.Duration {
	distance := c.rt.distance()
	// A node that has just started can't have checked its clock, and trusts it. The interactions of its outage come
	// seconds late, and would otherwise expire, whereas a clock that is ahead only causes an early deferral.
	distance.Measured = true
	return distance.Wait(limit, discord.Snowflake(c.interactionID()), time.UnixMilli(c.entry.At))
}

// superseded reports whether a gate's error says that the run is over. ErrNotFresh doesn't count: a node that has just
// lost touch with its leader still defers, because no second try would come in time.
func superseded(err error) bool { return err != nil && !errors.Is(err, shard.ErrNotFresh) }

// endRun cancels the planned deferral at the end of a run. But if the handler will run again on this node and hasn't
// answered, a deferral stays planned, to cover the wait for that run. So does that of an announced answer.
func (c *Context) endRun(h *handler, again bool) {
	if c.hasPendingAnswer {
		return
	}
	if again && !c.api.Answered() && !c.api.Late() {
		c.planDeferral(h, nil) // no gate, because the gate of this run closes now
		return
	}
	c.cancelDeferral()
}

// cancelDeferral drops the plan of planDeferral, and reports whether botnode has deferred the interaction.
func (c *Context) cancelDeferral() (deferred bool) {
	return c.handler == InteractionsHandler && c.rt.deferrals.Cancel(uint64(c.interactionID()))
}

// sendDeferral defers the event's interaction.
func (c *Context) sendDeferral(update, private bool) error {
	return c.sendDeferralOf(c.interactionID(), c.token(), update, private)
}

// sendDeferralOf defers an interaction. The request doesn't belong to any run of the handler.
//
// It is sent even if the node has lost touch with its leader, since that is when answers are late. Discord takes only
// one first answer, and whichever node answers later can follow a deferral.
func (c *Context) sendDeferralOf(id snowflake.ID, token string, update, private bool) error {
	client, err := c.rt.bot.REST()
	if err != nil {
		return err
	}
	response := dgo.InteractionResponse{Type: dgo.InteractionResponseTypeDeferredUpdateMessage}
	if !update {
		response.Type = dgo.InteractionResponseTypeDeferredCreateMessage
		response.Data = dgo.MessageCreate{}.WithEphemeral(private)
	}
	ctx, cancel := context.WithTimeout(rest.Ungated(rest.Safe(c.api.Observed(context.Background()))), deferTimeout)
	defer cancel()
	return client.CreateInteractionResponse(id, token, response, disgorest.WithCtx(ctx))
}

// errDeferred is the error of a first answer that can't follow a deferral.
var errDeferred = Final(errors.New("botnode: the interaction was already deferred or answered. " +
	"To show a modal, or to respond through the REST client, do so before any other response, and before botnode " +
	"defers: after two seconds, or sooner if Discord is far"))

// beforeAnswer is called before a run sends a first answer. It returns errDeferred if botnode has already deferred the
// interaction.
func (c *Context) beforeAnswer() error {
	if !c.cancelDeferral() {
		return nil
	}
	c.reply.preempted.Store(true)
	return errDeferred
}

// withdrawDeferral deletes the deferral that botnode has sent, if any. It is called when no answer will follow.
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
