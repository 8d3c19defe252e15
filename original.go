package botnode

import (
	"cmp"
	"encoding/json"

	dgo "github.com/disgoorg/disgo/discord"
	disgorest "github.com/disgoorg/disgo/rest"

	"github.com/botnode/botnode/internal/author/interactions"
	"github.com/botnode/botnode/internal/author/refusal"
	"github.com/botnode/botnode/internal/deferral"
)

// This file reads an interaction's first answer, and removes one that can't become the handler's message.

func isLoading(m *dgo.Message) bool { return m.Flags.Has(dgo.MessageFlagLoading) }

func isPrivate(m *dgo.Message) bool { return m.Flags.Has(dgo.MessageFlagEphemeral) }

func isStub(m *dgo.Message) bool { return deferral.IsStub(m.Content, int(m.Flags)) }

// original returns the interaction's first answer, or nil if that is deleted or no message.
func (a *announcement) original(client disgorest.Rest) (*dgo.Message, error) {
	first, err := client.GetInteractionResponse(a.Application, a.Token)
	if err != nil {
		return nil, unlessGone(err)
	}
	return first, nil
}

// unlessGone drops the error for a message that doesn't exist. An earlier attempt may have deleted it.
func unlessGone(err error) error {
	if disgorest.IsJSONErrorCode(err, disgorest.JSONErrorCodeUnknownMessage) {
		return nil
	}
	return err
}

// isUnanswered reports whether an error says that the interaction has no first answer yet.
func isUnanswered(err error) bool {
	return disgorest.IsJSONErrorCode(err, disgorest.JSONErrorCodeUnknownWebhook)
}

// encoded returns a message as Discord gets it.
func (b *Bot) encoded(m dgo.MessageCreate) []byte {
	m.AllowedMentions = cmp.Or(m.AllowedMentions, b.AllowedMentions)
	raw, _ := json.Marshal(m) // the request reports a message that can't be encoded
	return raw
}

// needsNewMessage reports whether the announcement was meant as a first answer, and would lose some of its effect as
// an edit of a deferral that the right people see.
func (a *announcement) needsNewMessage(first *dgo.Message) bool {
	var in deferral.Interaction
	if cause := first.InteractionMetadata; cause != nil { // the event of an announcement's run is a timer
		_, byGuild := cause.AuthorizingIntegrationOwners[dgo.ApplicationIntegrationTypeGuildInstall]
		_, byUser := cause.AuthorizingIntegrationOwners[dgo.ApplicationIntegrationTypeUserInstall]
		in.UserInstall = byUser && !byGuild
	}
	return a.asFirstAnswer != nil && !in.Fills(a.asFirstAnswer, a.private())
}

// wouldBePublic reports whether everybody would see an answer to the event's interaction, if it came first.
func (c *Context) wouldBePublic(a *announcement) bool {
	return !a.private() && !deferral.Parse(c.entry.Raw).OnlyPrivate
}

// replaceable returns the interaction's first answer, or nil if the announcement can't take its place. obsolete means
// that no edit will do, and that this answer is to be deleted.
func (a *announcement) replaceable(client disgorest.Rest) (first *dgo.Message, obsolete bool, err error) {
	first, err = a.original(client)
	switch {
	case first == nil || first.ID == a.Source: // the latter after a deferred update
		return nil, false, err
	case isStub(first): // an earlier attempt got this far
		return first, true, nil
	case a.private() == isPrivate(first):
		return first, isLoading(first) && a.needsNewMessage(first), nil
	case isPrivate(first):
		return first, a.Public && isLoading(first), nil
	case isLoading(first), a.Edit && !a.Notice:
		return first, true, nil
	}
	return nil, false, nil
}

// replace sends the announcement as a follow-up, and deletes the first answer.
func (a *announcement) replace(client disgorest.Rest, first *dgo.Message) (*dgo.Message, error) {
	if err := a.endLoading(client, first); err != nil {
		return nil, err
	}
	sent, err := a.followUp(client)
	if err != nil && refusal.Of(err) == refusal.Temporary {
		return nil, err
	}
	return sent, cmp.Or(err, a.deleteOriginal(client))
}

// discard deletes the first answer in such a way that follow-ups still work.
func (a *announcement) discard(client disgorest.Rest, first *dgo.Message) error {
	if err := a.endLoading(client, first); err != nil {
		return err
	}
	return a.deleteOriginal(client)
}

// endLoading turns a deferral into a stub: see deferral.Stub.
func (a *announcement) endLoading(client disgorest.Rest, first *dgo.Message) error {
	if !isLoading(first) {
		return nil
	}
	_, err := client.UpdateInteractionResponse(a.Application, a.Token, interactions.Stub())
	return unlessGone(err)
}

func (a *announcement) deleteOriginal(client disgorest.Rest) error {
	return unlessGone(client.DeleteInteractionResponse(a.Application, a.Token))
}

// dropDeferral deletes the interaction's first answer if it is a deferral or its stub, and else returns it.
func (a *announcement) dropDeferral(client disgorest.Rest) (*dgo.Message, error) {
	first, err := a.original(client)
	if first != nil && first.ID != a.Source && (isLoading(first) || isStub(first)) {
		return nil, a.discard(client, first)
	}
	return first, err
}
