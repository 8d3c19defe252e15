package controller

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/worker/protocol"
)

// This file has the steps of Host.Send for a request whose path has an interaction's token: a callback, or a request
// to the interaction's webhook. If the program is slow, any node may defer the interaction in its place, and the
// cluster then keeps a deferral.Record of that. These steps read the record, because it decides what the request needs.
//
// The interaction is found by the token, and not by the event that the request names: the listener of a command may
// wait for a click, and then answer the click.

// knownInteraction is what this node knows of the interaction whose token a request has, besides its record.
type knownInteraction struct {
	// idInPath is the id before the token: the interaction's in a callback, and the application's in a webhook's path.
	idInPath discord.Snowflake
	// found is nil if this node hasn't seen the interaction in the journal.
	found *protocol.Interaction
	// nodesDefer means that the bot's worker, or one of its client keys, asks the nodes to defer interactions.
	nodesDefer bool
}

// lockInteraction waits until no other request with the same token may change the interaction's record. It then
// reads the record into x.late.
func (x *request) lockInteraction() (err error) {
	api, segments := splitPath(x.out, x.route)
	x.interaction.idInPath, _ = discord.ParseSnowflake(segments[2])
	token := segments[3]
	endWait := rest.WaitFor(x.out.Context(), rest.ForEarlier)
	x.unlock, err = x.host.tokenLocks.Enter(x.out.Context(), token)
	endWait()
	if err != nil {
		return err
	}
	// These two fields are all that a request to the webhook needs. For a callback, beginFirstAnswer replaces them.
	fromPath := deferral.Interaction{Application: x.interaction.idInPath, Token: token}
	x.late = x.host.newLate(x.bot, api, fromPath, x.transport)
	x.late.ForClients = x.copy == nil
	x.late.ByOrder = x.copy != nil && !x.copy.matchesByContent()
	x.readRecord()
	return nil
}

// unlockInteraction lets the next request with the same token go on. It does nothing if the request holds no lock.
func (x *request) unlockInteraction() {
	if x.unlock != nil {
		x.unlock()
		x.unlock = nil
	}
}

// ignoresRecord reports whether the request goes to Discord as it is, whatever the interaction's record says. That is
// so for a client's request if no node defers the bot's interactions, and for a callback that isn't a POST.
func (x *request) ignoresRecord() bool {
	neverDeferred := x.copy == nil && !x.interaction.nodesDefer && x.late.Record.Type == 0 // Type 0: no deferral
	invalidCallback := x.route.Callback() && x.out.Method != http.MethodPost
	return neverDeferred || invalidCallback
}

// prepareWebhookRequest decides what to do with a request to the interaction's webhook: an edit, a follow-up, a
// deletion or a fetch. If the program's first answer was delivered as a follow-up, the program still calls that message
// @original. A request for @original is then pointed at the follow-up.
func (x *request) prepareWebhookRequest() (nextStep, error) {
	if x.recordMayBeStale() {
		if err := x.syncRecord(x.out.Context()); err != nil {
			return respond, err
		}
		x.awaitRecord(x.out.Context(), func(r *deferral.Record) bool { return !r.InDoubt() })
	}
	record := x.late.Record
	// Unfilled means that the program's own first answer was a deferral, whose content this request may bring. Only
	// then can the request change the record. Any other request needs the lock no longer.
	if !record.Unfilled {
		x.unlockInteraction()
	}
	if record.MayBeDeferred() && !record.Answered {
		// The program has given no first answer yet. Discord would put this request's content in place of the node's
		// deferral, where the wrong people may see it.
		return refuseWebhook, nil
	}
	x.out = x.late.Redirect(x.out)
	if x.late.EndsOwnDeferral(x.out) {
		return fillOwnDeferral, nil
	}
	return sendRequest, nil
}

// noteWebhookWrite tells the protocol if the request has succeeded, and has written to an interaction's webhook.
func (x *request) noteWebhookWrite(succeeded bool) {
	in := x.interaction.found
	if succeeded && in != nil && !x.route.Callback() && !onlyReads(x.out) {
		x.host.input(in.NoteWebhookWrite)
	}
}

// recordMayBeStale reports whether another node may have changed the record in a way that this node hasn't applied yet.
// A client may have sent its first answer to another node, which has delivered it as a follow-up. If this node didn't
// know that, it would send an edit of @original to the message that the user has clicked, and a private text could
// overwrite that message.
func (x *request) recordMayBeStale() bool {
	if x.copy != nil { // a copy sends all its requests to its own node
		return false
	}
	if x.late.Record.AnsweredInTime() { // Discord has accepted the client's own first answer, so nothing stands in
		return false
	}
	isOrdinaryWebhook := !x.route.Interaction && x.interaction.found == nil
	return !isOrdinaryWebhook
}

// readRecord sets x.interaction and x.late.Record from the state that this node has applied.
func (x *request) readRecord() {
	var answeredHere, wasDeferred bool
	x.host.viewLocked(func(s *fsm.State) {
		found := x.host.protocol.Interaction(s, x.bot, x.late.Token)
		x.interaction.found = found
		answeredHere = found != nil && found.Answered()
		wasDeferred = found != nil && found.WasDeferred()
		if b := s.Bot(x.bot); b != nil {
			x.interaction.nodesDefer = b.WorkerDefers() || b.AnyClientKey(fsm.RightDefer)
		}
	})
	record := x.host.deferralRecord(x.bot, x.late.Token)
	record.Answered = record.Answered || answeredHere
	if wasDeferred && record.Rev == 0 {
		// The state has dropped the record to stay within its size limit. Nobody knows any more which message stands
		// in for @original, so the interaction counts as deferred and unanswered, and its webhook is refused.
		record = deferral.Record{Type: deferral.Deferred, Outcome: deferral.Unclear}
	}
	x.late.Record = record
}

// syncRecord waits until this node has applied all that the cluster has committed, and then reads the record again.
func (x *request) syncRecord(ctx context.Context) error {
	defer rest.WaitFor(ctx, rest.ForCluster)()
	if err := retry(ctx, x.host.o.Backend.Sync); err != nil {
		return fmt.Errorf("%w: %w", rest.ErrMemory, err)
	}
	x.readRecord()
	return nil
}

// outcomeWait is how long the node that has sent a deferral gets to commit what Discord has responded.
const outcomeWait = time.Second

// awaitRecord reads the record again and again until settled returns true, for outcomeWait at most.
func (x *request) awaitRecord(ctx context.Context, settled func(*deferral.Record) bool) {
	ctx, cancel := context.WithTimeout(ctx, outcomeWait)
	defer cancel()
	for !settled(&x.late.Record) && pause.For(ctx, protocol.RetryAfter) == nil {
		x.readRecord()
	}
}

// splitPath splits a request's URL into the API's base URL and the segments of the route. The first segment is empty:
// ".../api/v10/webhooks/1/token" has the segments "", "webhooks", "1" and "token".
func splitPath(req *http.Request, route rest.Route) (api string, segments []string) {
	all := strings.Split(req.URL.Path, "/")
	routeBegins := max(len(all)-strings.Count(route.Template, "/"), 0)
	api = req.URL.Scheme + "://" + req.URL.Host + strings.Join(all[:routeBegins], "/")
	return api, append([]string{""}, all[routeBegins:]...)
}
