package controller

import (
	"context"
	"net/http"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/worker/protocol"
)

// Request is a REST request that has reached the proxy. It comes from a copy, which is a running instance of a worker
// (a bot that botnode runs), or from a client, which is any other program with a key for the proxy.
type Request struct {
	// Request is the request for Discord.
	*http.Request
	// Client is the owner of the request's key. Client.Copy is 0 unless the sender is a worker's copy.
	Client clients.Client
	Route  rest.Route
	// Event is the value of the header link.HeaderEvent, which names the event whose listener makes the request.
	Event string
	// HasIdempotencyKey means that the program has given the request an idempotency key.
	HasIdempotencyKey bool
	// Next is the bot's transport to Discord. It keeps the rate limits, adds nonces and remembers answers.
	Next http.RoundTripper
	// RefusalFor returns the response that the program gets for an error of Send. It may be nil.
	RefusalFor func(error) Refusal
}

// Send takes a request through all its steps, and returns the response for the program. It may refuse the request of a
// copy with protocol.ErrStopped or protocol.ErrStandby.
//
// The order of the steps is a guarantee: see docs/design/workers.md and docs/design/deferring.md. If one of the steps 3
// to 8 fails, the request goes on at step 9.
//
// An event's story is the record of what became of it, which operators can look up. "The protocol" is package
// worker/protocol, which makes the node's decisions about workers.
func (h *Host) Send(r Request) (res *http.Response, err error) {
	x := &request{
		host: h, bot: r.Client.Bot, route: r.Route, out: r.Request, transport: r.Next, refusalFor: r.RefusalFor,
	}
	defer x.cleanUpAfterPanic()
	write := x.findWrite(r.Client)

	if r.Client.Copy != 0 {
		// 1. Find the copy that the request's key belongs to.
		x.copy = h.Copy(r.Client)
		if x.copy == nil {
			return nil, protocol.ErrStopped
		}

		// 2. Find the event that has caused the request, and begin to collect what is sent for that event's story.
		x.observeForStory(r.Event)

		// 3. Admit the request, unless its copy is stopping. From here on, x.transport is a copyTransport.
		err = x.admit(r)
		defer x.endRequest()
		x.listAsOfCommand()

		// 4. Before a write, commit the files that the worker has written.
		if err == nil {
			err = x.copy.commitFilesFor(x.out)
		}
	}

	// 5. If the path has the token of an interaction or a webhook, wait for earlier requests with that token. Then read
	// the interaction's record, which says whether a node has deferred the interaction in the program's place.
	if err == nil && x.route.OwnToken() {
		err = x.lockInteraction()
	}

	// 6. Decide what to do with the request.
	var next nextStep
	switch {
	case err != nil:
		next = respond
	case !x.route.OwnToken():
		next = sendRequest
	case x.ignoresRecord():
		x.unlockInteraction()
		next = sendRequest
	case x.route.Callback():
		next, err = x.beginFirstAnswer()
	default:
		next, err = x.prepareWebhookRequest()
	}

	// 7. Send the program's request to Discord. Discord may refuse a first answer because a node's deferral, or the
	// answer of an earlier run of the event, has arrived before it. Step 8 then makes up for the refusal.
	switch next {
	case sendRequest:
		res, err = x.sendForProgram(x.out.Context())
	case tryFirstAnswer:
		res, next, err = x.tryFirstAnswer()
	}

	// 8. If Discord's first answer to the interaction isn't the program's, have rest.Late produce the effect that the
	// program expects. Late sends its own requests through x.transport, and commits its changes of the record.
	switch next {
	case deliverLate:
		res, err = x.late.Deliver(x.answer.ctx, x.answer.content, h.o.Backend.Wall())
	case pretendSuccess:
		res, err = x.late.Pretend(x.answer.ctx, x.answer.content)
	case noteReplay:
		err = x.late.NoteReplay(x.answer.ctx, x.answer.content)
	case fillOwnDeferral:
		res, err = x.late.FillOwnDeferral(x.out)
	case refuseWebhook:
		res, err = rest.RefuseAsUnknownWebhook(x.out)
	}

	// 9. Tell the protocol how an answer has ended, and let the next request with the same token go on.
	x.noteWebhookWrite(err == nil && isSuccess(res))
	x.endFirstAnswer(err == nil && isSuccess(res))
	x.unlockInteraction()

	if x.copy != nil {
		// 10. Tell the protocol if the response has used up a rate limit, or Discord has failed.
		if err == nil {
			x.copy.noteRateLimit(res)
		}
		x.noteDiscordFailure(res, err)

		// 11. Adapt the result if the copy has begun to stop, or if the event runs for the second time.
		res, err = x.adaptResult(res, err)
		x.detachFromCopy()

		// 12. Add everything that was sent, and the node's own refusal, to the story of the event.
		x.addToStory(res, err)
	}

	// 13. If the request has changed a guild, let the program read the event of that change first.
	if write != nil && err == nil && isSuccess(res) {
		x.awaitChange(r.Context(), r.Client, write)
	}
	return res, err
}

// nextStep is what Send has to do next with a request.
type nextStep int

const (
	// respond means that nothing is left to send: the response or the error is known.
	respond nextStep = iota
	// sendRequest sends the request to Discord, and passes the response on.
	sendRequest
	// tryFirstAnswer sends the first answer to an interaction, and decides by Discord's response what follows.
	tryFirstAnswer
	// deliverLate turns a first answer into an edit or a follow-up, because the interaction has an answer already.
	deliverLate
	// pretendSuccess shows users nothing and responds with a success, because an earlier run has given this answer.
	pretendSuccess
	// noteReplay updates the record after a first answer has got the response that is remembered from an earlier run.
	noteReplay
	// fillOwnDeferral is for a program whose own first answer was a deferral, and came after the node's. It sends the
	// edit, follow-up or deletion with which the program ends that deferral.
	fillOwnDeferral
	// refuseWebhook refuses a request to the webhook of a deferred interaction that the program hasn't answered yet.
	refuseWebhook
)

// request is the state of one Request while it passes the steps of Send.
type request struct {
	host  *Host
	bot   string
	route rest.Route
	// out is the request for Discord. Steps replace it to change its context or its URL.
	out *http.Request
	// transport sends out, and the requests that rest.Late makes in its place.
	transport http.RoundTripper
	// refusalFor is Request.RefusalFor.
	refusalFor func(error) Refusal

	// These fields are set only for the request of a copy.
	copy     *Copy
	observer *storyObserver  // nil if the node records no stories
	event    *protocol.Event // nil unless the request names an event that the copy is running
	detach   func() bool     // see detachFromCopy; nil if event is

	// These fields are set only if the path has a token.
	late        *rest.Late // has the interaction's record, as last read or committed
	unlock      func()     // see unlockInteraction; nil unless the request holds the token's lock
	interaction knownInteraction
	answer      *firstAnswer // nil unless the request is a first answer that has begun and not ended
}

// sendForProgram sends the program's own request. If that fails, a worker's library repeats it as it would without
// botnode, so the node doesn't.
func (x *request) sendForProgram(ctx context.Context) (*http.Response, error) {
	if x.copy != nil {
		ctx = rest.CallerRetries(ctx)
	}
	return x.transport.RoundTrip(x.out.WithContext(ctx))
}

// cleanUpAfterPanic releases what the request still holds, so that a panic, which the proxy survives, doesn't block the
// interaction's later requests. It does nothing after Send has passed all its steps.
func (x *request) cleanUpAfterPanic() {
	x.endFirstAnswer(false)
	x.unlockInteraction()
	x.detachFromCopy()
}

// isSuccess reports whether there is a response, and its status is 2xx.
func isSuccess(res *http.Response) bool { return res != nil && res.StatusCode/100 == 2 }
