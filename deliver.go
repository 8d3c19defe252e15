package botnode

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	dgo "github.com/disgoorg/disgo/discord"
	disgorest "github.com/disgoorg/disgo/rest"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/author/interactions"
	"github.com/botnode/botnode/internal/author/messages"
	"github.com/botnode/botnode/internal/author/refusal"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// send is the timer function that sends a stored announcement, and then announces the next answer, if there is one.
func (c *Context) send(a announcement) error {
	c.sending = &a
	var message *dgo.Message
	var err error
	if a.Recorded {
		err = c.sendRecorded(&a)
	} else {
		message, err = c.deliver(&a)
	}
	if err != nil && a.User != 0 {
		err = fmt.Errorf("direct message to user %s: %w", a.User, err)
	}
	if refusal.Of(err) != refusal.Temporary {
		return Final(err)
	}
	if err == nil && a.Question != "" && message != nil {
		err = c.recordQuestion(&a, message.ID)
	}
	if err != nil || len(a.Next) == 0 {
		return err
	}
	next := a.Next[0]
	next.Next = a.Next[1:]
	next.follow(dgo.InteractionResponseTypeCreateMessage)
	return c.setTimerAfter(answerer, 0, next, TimerKey(c.timerKey()))
}

// timerKey returns the key of the timer that is being run.
func (c *Context) timerKey() string { return jsonscan.String(jsonscan.Get(c.entry.Raw, "key")) }

// deliver sends an announcement with the request that fits its kind. It returns the message that was sent, or nil for a
// first answer whose id isn't needed.
func (c *Context) deliver(a *announcement) (m *dgo.Message, err error) {
	client, err := c.REST()
	if err != nil {
		return nil, err
	}
	a.mayBeShown = c.repeat
	if a.followUpContext == nil {
		a.followUpContext = c
	}
	switch {
	case a.User != 0:
		m, err = sendDM(client, a.User, a.message())
	case a.Token == "":
		m, err = client.CreateMessage(a.Channel, a.message())
	case a.Update != nil && a.Edit:
		m, err = a.update(client)
	case a.Update != nil:
		m, err = c.respondByUpdate(client, a)
	case a.FollowUp:
		m, err = a.followUp(client)
	case a.Edit:
		m, err = a.fillIn(client, a.Sole && a.mayBeShown)
	default:
		m, err = c.respond(client, a)
	}
	if a.Notice && !a.direct && refusal.Of(err) != refusal.Temporary {
		return nil, nil // an error message that can't be shown isn't worth a dead letter
	}
	return m, err
}

// respond gives an interaction its first answer.
func (c *Context) respond(client disgorest.Rest, a *announcement) (*dgo.Message, error) {
	response := dgo.InteractionResponse{Type: dgo.InteractionResponseTypeCreateMessage, Data: a.message()}
	err := c.answeredAs(response.Type, client.CreateInteractionResponse(a.Interaction, a.Token, response))
	switch {
	case err != nil:
		return nil, err
	case c.answeredBefore(): // an earlier attempt has answered, or botnode has deferred the interaction
		if !a.Public && c.reply.preempted.Load() {
			a.Public = c.wouldBePublic(a)
		}
		a.asFirstAnswer = c.rt.bot.encoded(a.Message.MessageCreate)
		return a.fillIn(client, true)
	case a.Question != "":
		return client.GetInteractionResponse(a.Application, a.Token)
	}
	return nil, nil
}

// respondByUpdate gives an interaction its first answer, in the form of a change of the component's message.
func (c *Context) respondByUpdate(client disgorest.Rest, a *announcement) (*dgo.Message, error) {
	const kind = dgo.InteractionResponseTypeUpdateMessage
	callback := disgorest.CreateInteractionResponse.Compile(nil, a.Interaction, a.Token)
	err := c.answeredAs(kind, a.request(client, callback, map[string]any{"type": kind, "data": a.Update}, nil))
	if err != nil || !c.answeredBefore() || a.Source == 0 {
		return nil, err
	}
	return a.update(client) // Discord doesn't tell whether the earlier answer was this update or a deferral
}

// fillIn puts the announcement in the place of the interaction's first answer, or else sends it as a follow-up.
// unknown means that the first answer may be of any type, because this run didn't give it. docs/design/replies.md has
// a table of the cases.
func (a *announcement) fillIn(client disgorest.Rest, unknown bool) (*dgo.Message, error) {
	if !unknown && !a.private() && a.Message.Poll == nil {
		return a.edit(client)
	}
	first, obsolete, err := a.replaceable(client)
	switch {
	case err != nil:
		return nil, err
	case first == nil:
		return a.followUp(client)
	case obsolete:
		return a.replace(client, first)
	case isLoading(first):
		edited, err := a.edit(client)
		if disgorest.IsJSONErrorCode(err, disgorest.JSONErrorCodeUnknownMessage) { // it was deleted after the fetch
			return a.followUp(client)
		}
		return edited, err
	case a.Notice && !a.hasTextOf(first): // first is the handler's own answer, which must stay
		return a.followUp(client)
	case a.Notice, a.direct && unknown: // an earlier attempt has sent this message
		return first, nil
	case a.Sole && a.mayBeShown: // likewise, and an edit would undo what clicks have changed since
		return first, nil
	case first.Poll != nil && a.Message.Poll != nil: // an earlier attempt has sent the poll, which can't be edited
		return first, nil
	}
	return a.edit(client)
}

// hasTextOf reports whether m has a text, and the announcement has the same text.
func (a *announcement) hasTextOf(m *dgo.Message) bool {
	return m.Content != "" && m.Content == a.Message.Content
}

// errNoSource is the error of an update that has no message to change.
var errNoSource = Final(errors.New(
	"botnode: no message to update: the interaction didn't come from a message's button or menu"))

// update changes the component's message after a first answer of any type.
func (a *announcement) update(client disgorest.Rest) (updated *dgo.Message, err error) {
	if a.Source == 0 {
		return nil, errNoSource
	}
	first, err := a.dropDeferral(client)
	endpoint := disgorest.UpdateFollowupMessage.Compile(nil, a.Application, a.Token, a.Source)
	switch {
	case err != nil:
		return nil, err
	case first != nil && first.ID == a.Source:
		if a.mayBeShown && len(a.Files) == 0 && messages.Shows(first, a.Update) {
			return first, nil
		}
		endpoint = disgorest.UpdateInteractionResponse.Compile(nil, a.Application, a.Token)
	case a.Channel != 0: // edit through the channel; if Discord refuses that, use the interaction's token
		updated, err = a.updateInChannel(client)
		if !Refused(err) {
			return updated, err
		}
	}
	err = a.request(client, endpoint, a.Update, &updated)
	return updated, err
}

// updateInChannel changes the component's message without the interaction's token.
func (a *announcement) updateInChannel(client disgorest.Rest) (updated *dgo.Message, err error) {
	err = a.request(client, disgorest.UpdateMessage.Compile(nil, a.Channel, a.Source), a.Update, &updated)
	return updated, err
}

func (a *announcement) followUp(client disgorest.Rest) (*dgo.Message, error) {
	a.followedUp = true
	return client.CreateFollowupMessage(a.Application, a.Token, a.message(), disgorest.WithCtx(a.followUpContext))
}

// edit replaces the content of the interaction's first answer. It builds the payload itself, because disgo's type for
// edits has no field for a poll.
func (a *announcement) edit(client disgorest.Rest) (edited *dgo.Message, err error) {
	payload := struct {
		dgo.MessageUpdate
		Poll *dgo.PollCreate `json:"poll,omitempty"`
	}{a.Files.ListIn(messages.AsUpdate(a.Message.MessageCreate)), a.Message.Poll}
	err = a.request(client, disgorest.UpdateInteractionResponse.Compile(nil, a.Application, a.Token), payload, &edited)
	return edited, err
}

// request sends a payload with the announcement's files.
func (a *announcement) request(client disgorest.Rest, endpoint *disgorest.CompiledEndpoint, payload, into any) error {
	body, err := a.Files.Attach(payload)
	if err != nil {
		return err
	}
	return client.Do(endpoint, body, into)
}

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
	// The kind of install is read from the message, since the event of this run may be a timer.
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
	if err := a.findFollowUp(client, first); err != nil {
		return nil, err
	}
	sent, err := a.followUp(client)
	if err != nil && refusal.Of(err) == refusal.Temporary {
		return nil, err
	}
	return sent, cmp.Or(err, a.deleteOriginal(client))
}

// findFollowUp keeps the follow-up that replaces a deferral from being sent again. If first is a stub, an earlier
// attempt may have sent it, and have lost the response. A public follow-up is then in the channel, soon after the stub.
func (a *announcement) findFollowUp(client disgorest.Rest, first *dgo.Message) error {
	if !isStub(first) || a.private() {
		return nil
	}
	const mostPerPage = 100
	var later []json.RawMessage
	query := dgo.QueryValues{"after": first.ID, "limit": mostPerPage}
	err := client.Do(disgorest.GetMessages.Compile(query, first.ChannelID), nil, &later)
	if err != nil && refusal.Of(err) == refusal.Temporary {
		return err
	}
	for _, m := range later { // there are none if the bot may not read the channel
		hasSameText := jsonscan.String(jsonscan.Get(m, "content")) == strings.TrimSpace(a.Message.Content)
		// An announcement with another text still has to be shown after what an earlier run of its handler has sent.
		isThisAnswer := a.direct || hasSameText
		if isThisAnswer && idIn(jsonscan.Get(m, "interaction_metadata"), "id") == a.Interaction {
			a.followUpContext = rest.WithFound(a.followUpContext, m)
		}
	}
	return nil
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
