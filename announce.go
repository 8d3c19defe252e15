package botnode

import (
	"errors"
	"fmt"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	disgorest "github.com/disgoorg/disgo/rest"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/shard"
)

// The timer functions that send announcements. Every program has them.
const (
	announcer = "botnode.announce" // into channels
	answerer  = "botnode.answer"   // to interactions, which can't wait for a channel's limit
)

// announcement is a message that is sent after the handler's writes have committed.
type announcement struct {
	Channel snowflake.ID      `json:"channel,omitempty"`
	Message dgo.MessageCreate `json:"message"`
	// These are set if the message answers an interaction. Edit means that it was deferred.
	Interaction snowflake.ID `json:"interaction,omitempty"`
	Application snowflake.ID `json:"application,omitempty"`
	Token       string       `json:"token,omitempty"`
	Edit        bool         `json:"edit,omitempty"`
	// Question is the ID of the question that the message asks, if it is answered by a click.
	Question string `json:"question,omitempty"`
}

// errFiles: a file is read when it is sent, and the handler is gone by then.
var errFiles = errors.New("botnode: a message with files can't be announced: send it with REST")

// Announce sends a message to the channel of the event once the handler's writes have
// committed, and only if they do. So the message matches the store, whereas a Reply may report
// a value that a later run of the handler replaces. The message is stored with the writes, retried
// until Discord has it, and shown once, whichever nodes die.
//
// As long as a node of the cluster runs a version of botnode without announcements, the message is
// sent at once, as by Reply.
func (c *Context) Announce(content string) error {
	return c.AnnounceMessage(dgo.MessageCreate{Content: content})
}

// AnnounceMessage is Announce for a whole message, without files.
func (c *Context) AnnounceMessage(m dgo.MessageCreate) error {
	channel := c.channel()
	if channel == 0 {
		return ErrNoChannel
	}
	return c.AnnounceIn(snowflake.ID(channel), m)
}

// AnnounceIn is AnnounceMessage for any channel. Messages to one channel keep their order.
func (c *Context) AnnounceIn(channel snowflake.ID, m dgo.MessageCreate) error {
	return c.announce(announcement{Channel: channel, Message: m})
}

func (c *Context) announce(a announcement) error {
	if len(a.Message.Files) > 0 {
		return errFiles
	}
	function := announcer
	if a.Token != "" {
		function = answerer
	}
	err := c.After(function, 0, a, inChannel(a.Channel))
	if errors.Is(err, ErrNotYet) {
		_, err = c.deliver(&a) // a bot that is being upgraded goes on answering
	}
	return err
}

// Announce answers the interaction once the handler's writes have committed: see
// [Context.Announce]. It also gives the answer after Defer.
func (i *Interaction) Announce(content string) error {
	return i.AnnounceMessage(dgo.MessageCreate{Content: content})
}

// AnnounceMessage is Announce for a whole message, without files.
func (i *Interaction) AnnounceMessage(m dgo.MessageCreate) error {
	return i.announceAnswer(announcement{Message: m})
}

func (i *Interaction) announceAnswer(a announcement) error {
	a.Interaction, a.Application, a.Token, a.Edit = i.ID(), i.ApplicationID(), i.Token(), i.api.Answered()
	err := i.announce(a)
	i.announced = i.announced || err == nil
	return err
}

// announceRetries last about twenty minutes.
const announceRetries = 20

// registerAnnouncer registers the functions that send announcements.
func (b *Bot) registerAnnouncer() {
	send := func(c *Context, a announcement) error {
		message, err := c.deliver(&a)
		if err == nil && a.Question != "" && message != 0 {
			err = c.kv.PutFor(askedBy(a.Question), []byte(message.String()), askedLife)
		}
		return final(err)
	}
	OnTimer(b, announcer, send, Retries(announceRetries, time.Second), InOrder(ByChannel))
	OnTimer(b, answerer, send, Retries(announceRetries, time.Second), InOrder(Unordered))
}

// deliver sends an announcement. It returns the message's id, or 0 for an answer whose id isn't needed.
func (c *Context) deliver(a *announcement) (message snowflake.ID, err error) {
	client, err := c.REST()
	if err != nil {
		return 0, err
	}
	if a.Token != "" {
		return c.answer(client, a)
	}
	m, err := client.CreateMessage(a.Channel, a.Message)
	if err != nil {
		return 0, err
	}
	return m.ID, nil
}

// answer gives an interaction the answer that was announced.
func (c *Context) answer(client disgorest.Rest, a *announcement) (message snowflake.ID, err error) {
	if !a.Edit {
		err = client.CreateInteractionResponse(a.Interaction, a.Token, dgo.InteractionResponse{Type: dgo.InteractionResponseTypeCreateMessage, Data: a.Message})
		a.Edit = c.api.AnsweredBefore() // an earlier run of the handler may have deferred it
	}
	var m *dgo.Message
	switch {
	case err != nil:
	case a.Edit:
		m, err = client.UpdateInteractionResponse(a.Application, a.Token, dgo.MessageUpdate{
			Content: &a.Message.Content, Embeds: &a.Message.Embeds, Components: &a.Message.Components, AllowedMentions: a.Message.AllowedMentions,
		})
	case a.Question != "":
		m, err = client.GetInteractionResponse(a.Application, a.Token)
	}
	if err != nil || m == nil {
		return 0, err
	}
	return m.ID, nil
}

// final marks errors that no retry cures, such as a message to a deleted channel.
func final(err error) error {
	var refused *disgorest.Error
	if errors.As(err, &refused) && refused.Response != nil {
		if s := refused.Response.StatusCode; s/100 == 4 && s != 401 && s != 408 && s != 429 {
			return fmt.Errorf("%w: %w", shard.ErrFinal, err)
		}
	}
	return err
}
