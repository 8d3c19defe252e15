package botnode

import (
	dgo "github.com/disgoorg/disgo/discord"
	disgorest "github.com/disgoorg/disgo/rest"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/internal/jsonscan"
	"github.com/botnode/botnode/internal/questions"
	"github.com/botnode/botnode/internal/refusal"
)

// send is the timer function of an announcement.
func (c *Context) send(a announcement) error {
	c.sending = &a
	message, err := c.deliver(&a)
	if refusal.Of(err) != refusal.Temporary {
		return Final(err)
	}
	if err == nil && a.Question != "" && message != 0 {
		err = c.kv.PutFor(askedBy(a.Question), []byte(message.String()), questions.MessageKept)
	}
	if err != nil || len(a.Next) == 0 {
		return err
	}
	next := a.Next[0]
	next.Next = a.Next[1:]
	next.follow(dgo.InteractionResponseTypeCreateMessage)
	return c.After(answerer, 0, next, TimerKey(c.timerKey()))
}

// timerKey returns the key of the timer that is being run.
func (c *Context) timerKey() string { return jsonscan.String(jsonscan.Get(c.entry.Raw, "key")) }

// deliver sends an announcement. It returns the message's id, or 0 for an answer whose id isn't needed.
func (c *Context) deliver(a *announcement) (message snowflake.ID, err error) {
	client, err := c.REST()
	if err != nil {
		return 0, err
	}
	var m *dgo.Message
	switch {
	case a.Token == "":
		m, err = client.CreateMessage(a.Channel, a.Message.MessageCreate)
	case a.FollowUp:
		m, err = a.followUp(client)
	case a.Edit:
		m, err = a.fillIn(client, false)
	default:
		m, err = c.respond(client, a)
	}
	if err != nil || m == nil {
		return 0, err
	}
	return m.ID, nil
}

// respond gives an interaction its first answer.
func (c *Context) respond(client disgorest.Rest, a *announcement) (*dgo.Message, error) {
	err := client.CreateInteractionResponse(a.Interaction, a.Token, dgo.InteractionResponse{
		Type: dgo.InteractionResponseTypeCreateMessage, Data: a.Message.MessageCreate,
	})
	switch {
	case err != nil:
		return nil, err
	case c.api.AnsweredBefore(): // by an earlier attempt, or an earlier run of the handler has deferred it
		return a.fillIn(client, true)
	case a.Question != "":
		return client.GetInteractionResponse(a.Application, a.Token)
	}
	return nil, nil
}

// fillIn puts the announcement in the place of the interaction's first answer. unknown means that
// this answer may be of any type.
func (a *announcement) fillIn(client disgorest.Rest, unknown bool) (*dgo.Message, error) {
	ephemeral := a.Message.Flags.Has(dgo.MessageFlagEphemeral)
	if !unknown && !ephemeral && a.Message.Poll == nil {
		return a.edit(client)
	}
	first, err := client.GetInteractionResponse(a.Application, a.Token)
	switch {
	case disgorest.IsJSONErrorCode(err, disgorest.JSONErrorCodeUnknownMessage):
		// an earlier attempt may have deleted it
		return a.followUp(client)
	case err != nil:
		return nil, err
	case first.ID == a.Source: // after a deferred update
		return a.followUp(client)
	case ephemeral && !first.Flags.Has(dgo.MessageFlagEphemeral): // no edit changes who sees a message
		err := client.DeleteInteractionResponse(a.Application, a.Token)
		if err != nil && !disgorest.IsJSONErrorCode(err, disgorest.JSONErrorCodeUnknownMessage) {
			return nil, err
		}
		return a.followUp(client)
	case first.Poll != nil && a.Message.Poll != nil: // an earlier attempt has sent it, and a poll can't be edited
		return first, nil
	}
	return a.edit(client)
}

func (a *announcement) followUp(client disgorest.Rest) (*dgo.Message, error) {
	return client.CreateFollowupMessage(a.Application, a.Token, a.Message.MessageCreate)
}

// edit makes the request itself, since disgo's edits have no poll.
func (a *announcement) edit(client disgorest.Rest) (edited *dgo.Message, err error) {
	m := &a.Message
	body := struct {
		dgo.MessageUpdate
		Poll *dgo.PollCreate `json:"poll,omitempty"`
	}{Poll: m.Poll}
	body.Content, body.Embeds, body.Components = &m.Content, &m.Embeds, &m.Components
	body.AllowedMentions = m.AllowedMentions
	if flags := m.Flags & (dgo.MessageFlagSuppressEmbeds | dgo.MessageFlagIsComponentsV2); flags != 0 {
		body.Flags = &flags // an edit takes no others
	}
	err = client.Do(disgorest.UpdateInteractionResponse.Compile(nil, a.Application, a.Token), body, &edited)
	return edited, err
}
