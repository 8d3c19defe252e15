package controller

import (
	"context"
	"net/http"
	"time"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/worker/protocol"
)

// This file has the steps of Host.Send for a program's first answer to an interaction, which is a POST to Discord's
// callback route. Discord accepts only one such answer. But a node may have deferred the interaction in the program's
// place, or the event may have run before, in a process that has crashed. The program then still has to get a success,
// because an error would end its listener. Only a listener that itself answers twice gets Discord's error.
//
// For example, a command is slow, so a node defers it, and the user sees "thinking". When the program's answer comes,
// Discord no longer takes it as a first answer. The node "delivers it late": it turns the answer into an edit of the
// deferral's message, or into a follow-up.
//
// The cluster keeps a record of each deferral, x.late.Record. A node commits the record before it sends the deferral,
// and adds Discord's response, the Outcome, afterwards. x.copy is the worker's running instance that has sent the
// answer. It is nil if the answer comes from another client of the proxy.

// callbackTimeout bounds one request to the callback route.
const callbackTimeout = 10 * time.Second

// firstAnswer is a first answer between beginFirstAnswer and endFirstAnswer.
type firstAnswer struct {
	content     *rest.FirstAnswer
	interaction *protocol.Interaction
	// begun is what the protocol has returned at the beginning, and wants back at the end.
	begun protocol.Answer

	// isOnlyAnswer means that the program hasn't answered the interaction before, in this run of the event.
	isOnlyAnswer bool
	// earlierRunMayHaveAnswered means that the event may have run before. earlierRunTriedToAnswer means that such a
	// run is known to have sent an answer.
	earlierRunMayHaveAnswered bool
	earlierRunTriedToAnswer   bool

	// ctx lets the answer reach the user even if the program's process ends meanwhile. cancel releases ctx.
	ctx    context.Context //nolint:containedctx // it lasts for several steps of one request
	cancel func()
}

// beginFirstAnswer tells the protocol that an answer is on its way, and decides whether to try it at Discord, or to
// deliver it as a late answer at once. The answer to an interaction that this node doesn't know is just passed on.
func (x *request) beginFirstAnswer() (nextStep, error) {
	h := x.host
	if x.mayLagBehindDeferral() {
		if err := x.syncRecord(x.out.Context()); err != nil {
			return respond, err
		}
	}
	in := x.interaction.found
	if in == nil {
		return sendRequest, nil
	}
	x.late.Interaction = in.Interaction
	content, err := rest.ReadFirstAnswer(x.out)
	if err != nil {
		return respond, err
	}

	a := &firstAnswer{content: content, interaction: in}
	h.viewLocked(func(s *fsm.State) {
		a.begun = h.protocol.BeginAnswer(s, in, content.Type, h.o.Backend.Wall().UnixMilli())
		if x.copy != nil && content.Interactive {
			x.copy.worker.WroteAnswer(in, content.Type, content.CustomID)
		}
	})
	h.wake.raise()
	if x.copy != nil {
		a.isOnlyAnswer = a.begun.Only
		a.earlierRunMayHaveAnswered = a.begun.Repeated
		a.earlierRunTriedToAnswer = a.begun.Reached
	} else {
		// The node knows nothing of a client's runs. It knows only whether Discord has accepted a first answer of the
		// client's own.
		a.isOnlyAnswer = !x.late.Record.AnsweredInTime()
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(x.out.Context()), deferral.DeliverWithin)
	stopWatchingHost := context.AfterFunc(h.ctx, cancel)
	a.ctx = ctx
	a.cancel = func() {
		stopWatchingHost()
		cancel()
	}
	x.answer = a

	if a.isOnlyAnswer && x.late.Record.Outcome == deferral.Accepted { // Discord has accepted a node's deferral
		return deliverLate, nil
	}
	return tryFirstAnswer, nil
}

// mayLagBehindDeferral reports whether a client answers an interaction that this node hasn't applied yet, and that is
// old enough for another node to have deferred it.
func (x *request) mayLagBehindDeferral() bool {
	mayBeDeferred := x.host.o.Backend.Wall().Sub(x.interaction.idInPath.Time()) >= deferral.Earliest
	return x.interaction.found == nil && x.copy == nil && mayBeDeferred
}

// tryFirstAnswer sends the first answer to Discord as it is. It returns the response, and what has to follow.
func (x *request) tryFirstAnswer() (*http.Response, nextStep, error) {
	a := x.answer
	res, code, err := x.sendCallback()
	if err != nil || !a.isOnlyAnswer {
		return res, respond, err
	}
	// The node matches a request with that of an earlier run either by order or by content. By order, this answer
	// counts as the earlier run's, whatever it says. By content, it may be a different answer, which users have to see.
	mayDifferFromEarlierRun := a.earlierRunMayHaveAnswered && !x.late.ByOrder
	// HeaderReplayed means that nothing was sent: an earlier run gave this very answer, and the response is the one
	// remembered from then. Users have seen the answer, so only the record may need an update.
	if isSuccess(res) && mayDifferFromEarlierRun && res.Header.Get(rest.HeaderReplayed) != "" {
		return res, noteReplay, nil
	}
	if !rest.RefusesLateAnswer(int(code)) {
		return res, respond, nil
	}

	// Discord says that the interaction has an answer, or has expired. The record tells whether a node has deferred it.
	if err := x.syncRecord(a.ctx); err != nil {
		return nil, respond, err
	}
	// If a node's deferral is on its way, Discord may refuse this answer before it shows the deferral's message, which
	// a late answer has to edit. So wait until the record has Discord's response to the deferral.
	x.awaitRecord(a.ctx, func(r *deferral.Record) bool {
		// The outcome stays Unsent until the response is recorded, even if the deferral has been sent.
		deferralIsOnItsWay := r.InDoubt() && r.Outcome == deferral.Unsent
		return !deferralIsOnItsWay
	})
	record := x.late.Record
	// There are three signs that the interaction has an answer, and hasn't just expired: Discord's error code says so,
	// an earlier run has sent one, or Discord has refused a node's deferral because an answer came first (Preceded).
	hasAnswer := code == rest.CodeAcknowledged || a.earlierRunTriedToAnswer || record.Outcome == deferral.Preceded
	switch {
	case record.MayBeDeferred(): // a node's deferral has, or may have, taken the first answer's place
		return res, deliverLate, nil
	case hasAnswer && mayDifferFromEarlierRun: // users get this answer too, unless they see the same one already
		return res, deliverLate, nil
	case hasAnswer && x.copy != nil: // the answer that users see counts as this one
		return res, pretendSuccess, nil
	}
	return res, respond, nil
}

// sendCallback sends the first answer, and returns Discord's response with the error code in its body, or 0.
func (x *request) sendCallback() (res *http.Response, code int64, err error) {
	ctx := x.answer.ctx
	if x.copy != nil {
		// A copy's answer may be repeated after a broken connection: if Discord refuses the repeat, the copy still gets
		// a success.
		bounded, cancel := context.WithTimeout(rest.Safe(ctx), callbackTimeout)
		defer cancel()
		ctx = bounded
	}
	res, err = x.sendForProgram(ctx)
	if err != nil {
		return nil, 0, err
	}
	body, err := bufferBody(res)
	if err != nil {
		return nil, 0, err
	}
	code, _ = jsonscan.Int(jsonscan.Get(body, "code"))
	return res, code, nil
}

// endFirstAnswer tells the protocol whether the program gets a success for its first answer. It does nothing if the
// request is no first answer, or if the answer has ended already.
func (x *request) endFirstAnswer(succeeded bool) {
	a := x.answer
	if a == nil {
		return
	}
	x.answer = nil
	a.cancel()
	x.host.input(func() { x.host.protocol.EndAnswer(a.interaction, a.begun, succeeded) })
}
