package botnode

import (
	"context"
	"errors"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	disgorest "github.com/disgoorg/disgo/rest"
)

// This file keeps an interaction from expiring while its announced answer waits for the commits of other handlers.

// deferAfter is the age at which such an interaction is deferred.
const deferAfter = time.Second

// urge defers the interaction that a is the first answer to, unless the turn commits soon.
func (c *Context) urge(a *announcement) {
	c.kv.turn.Urge(deferAfter-c.Age(), func(ctx context.Context) {
		client, err := c.rt.bot.REST() // the handler's client has ended with its run
		if err != nil {
			return
		}
		// The announcement finds out by itself whether this has succeeded.
		_ = client.CreateInteractionResponse(a.Interaction, a.Token, dgo.InteractionResponse{
			Type: dgo.InteractionResponseTypeDeferredCreateMessage,
			Data: dgo.MessageCreate{Flags: a.Message.Flags & dgo.MessageFlagEphemeral},
		}, disgorest.WithCtx(ctx))
	})
}

// fillInDeferred shows a rerun's answer if the interaction was deferred after an earlier run, and is still loading.
func (i *Interaction) fillInDeferred(m dgo.MessageCreate) error {
	if !i.api.AnsweredBefore() {
		return nil
	}
	if first, err := i.stillLoading(); first == nil {
		return err
	}
	client, err := i.REST()
	if err != nil {
		return err
	}
	a := i.toUser(m)
	_, err = a.fillIn(client, false)
	return err
}

// errPublic keeps what is meant for one user out of an answer that the whole channel sees.
var errPublic = errors.New("botnode: an earlier run has deferred this interaction for all to see")

// checkPrivate returns an error if Discord had a public deferral already when the handler asked for a private one.
func (i *Interaction) checkPrivate() error {
	if !i.api.Rejected() {
		return nil
	}
	first, err := i.stillLoading()
	if first != nil && !first.Flags.Has(dgo.MessageFlagEphemeral) {
		return Final(errPublic)
	}
	return err
}

// stillLoading returns the interaction's first answer if that is a deferral, else nil.
func (i *Interaction) stillLoading() (*dgo.Message, error) {
	client, err := i.REST()
	if err != nil {
		return nil, err
	}
	first, err := client.GetInteractionResponse(i.ApplicationID(), i.Token())
	switch {
	case Refused(err): // the answer was a modal, or is deleted
		return nil, nil
	case err != nil || !first.Flags.Has(dgo.MessageFlagLoading):
		return nil, err
	}
	return first, nil
}
