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

// isLoading reports whether a message is a deferral, which Discord shows as "thinking…".
func isLoading(m *dgo.Message) bool { return m.Flags.Has(dgo.MessageFlagLoading) }

func isPrivate(m *dgo.Message) bool { return m.Flags.Has(dgo.MessageFlagEphemeral) }

// isStub reports whether a message is the placeholder that endLoading has put in the place of a deferral.
func isStub(m *dgo.Message) bool { return deferral.IsStub(m.Content, int(m.Flags)) }

// original returns the interaction's first answer, which Discord calls @original. It returns nil if that answer has
// been deleted, or isn't a message.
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

// encoded returns the JSON of a message as Discord gets it.
func (b *Bot) encoded(m dgo.MessageCreate) []byte {
	m.AllowedMentions = cmp.Or(m.AllowedMentions, b.AllowedMentions)
	raw, _ := json.Marshal(m) // the request reports a message that can't be encoded
	return raw
}

// needsNewMessage reports whether the announcement must be sent as a new message, although the deferral first has the
// right visibility. That is the case if it was meant as a first answer, and would lose some of its effect as an edit,
// which can't ping, for example.
func (a *announcement) needsNewMessage(first *dgo.Message) bool {
	var in deferral.Interaction
	// read from the message, since this run's own event may be a timer
	if cause := first.InteractionMetadata; cause != nil {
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
// that an edit isn't enough: the first answer has to be deleted, and the announcement sent as a follow-up.
func (a *announcement) replaceable(client disgorest.Rest) (first *dgo.Message, obsolete bool, err error) {
	first, err = a.original(client)
	switch {
	case first == nil || first.ID == a.Source: // after a deferred update, @original is the clicked message
		return nil, false, err
	case isStub(first): // an earlier attempt has begun to replace the deferral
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

// endLoading edits a deferral into a stub: see deferral.Stub. Without that edit, a follow-up would fill the deferral,
// or would fail once the deferral is deleted.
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

// dropDeferral deletes the interaction's first answer if that is a deferral or the stub of one. Any other first answer
// is returned.
func (a *announcement) dropDeferral(client disgorest.Rest) (*dgo.Message, error) {
	first, err := a.original(client)
	if first == nil || first.ID == a.Source {
		return first, err
	}
	if isLoading(first) || isStub(first) {
		return nil, a.discard(client, first)
	}
	return first, err
}
