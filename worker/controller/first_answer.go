package controller

import (
	"context"
	"net/http"
	"time"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/deferral"
	"github.com/botnode/botnode/internal/jsonscan"
	"github.com/botnode/botnode/worker/protocol"
)

// This file has the steps of Host.Send for a program's first answer to an interaction, which is a POST to Discord's
// callback route. Discord accepts only one such answer. But a node may have deferred the interaction in the program's
// place, or the event may have run before, in a process that has crashed. The program then still has to get a success,
// because an error would end its listener. Only a listener that itself answers twice gets Discord's error.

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
		a.begun = h.protocol.BeginAnswer(s, in, content.Type, content.Private)
		if x.copy != nil && content.Interactive {
			x.copy.worker.WroteAnswer(in, content.Type, content.CustomID)
		}
	})
	h.wake.raise()
	if x.copy != nil {
		a.isOnlyAnswer = a.begun.Only
		a.earlierRunMayHaveAnswered = a.begun.Repeated
		a.earlierRunTriedToAnswer = a.begun.Reached
	} else { // the node knows nothing of a client's runs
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
	// If requests are matched by content, this answer may differ from an earlier run's, and then has to be shown too.
	mayDifferFromEarlierRun := a.earlierRunMayHaveAnswered && !x.late.ByOrder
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
	x.awaitRecord(a.ctx, func(r *deferral.Record) bool { return !r.InDoubt() || r.Outcome != deferral.Unsent })
	record := x.late.Record
	hasAnswer := code == rest.CodeAcknowledged || a.earlierRunTriedToAnswer || record.Outcome == deferral.Preceded
	switch {
	case record.MayBeDeferred():
		return res, deliverLate, nil
	case hasAnswer && mayDifferFromEarlierRun:
		return res, deliverLate, nil
	case hasAnswer && x.copy != nil:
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
	res, err = x.transport.RoundTrip(x.out.WithContext(ctx))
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
