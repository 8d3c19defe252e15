package botnode

import (
	"fmt"

	dgo "github.com/disgoorg/disgo/discord"
	disgorest "github.com/disgoorg/disgo/rest"
	"github.com/disgoorg/snowflake/v2"
)

// Text returns a message with a formatted text. disgo's methods add to it:
//
//	botnode.Text("Ticket %d is closed.", n).AddFile("ticket.txt", "", transcript).WithEphemeral(true)
func Text(format string, args ...any) dgo.MessageCreate {
	return dgo.MessageCreate{Content: fmt.Sprintf(format, args...)}
}

// Embed returns a message with embeds.
func Embed(embeds ...dgo.Embed) dgo.MessageCreate { return dgo.MessageCreate{Embeds: embeds} }

// Replyf is [Context.Reply] for a formatted text.
func (c *Context) Replyf(format string, args ...any) error {
	return c.Reply(fmt.Sprintf(format, args...))
}

// Replyf is [Interaction.Reply] for a formatted text.
func (i *Interaction) Replyf(format string, args ...any) error {
	return i.Reply(fmt.Sprintf(format, args...))
}

// Announcef is [Context.Announce] for a formatted text.
func (c *Context) Announcef(format string, args ...any) error {
	return c.Announce(fmt.Sprintf(format, args...))
}

// Announcef is [Interaction.Announce] for a formatted text.
func (i *Interaction) Announcef(format string, args ...any) error {
	return i.Announce(fmt.Sprintf(format, args...))
}

// SendMessage sends a message to any channel.
func (c *Context) SendMessage(channel snowflake.ID, m dgo.MessageCreate) error {
	client, err := c.REST()
	if err != nil {
		return err
	}
	_, err = client.CreateMessage(channel, m)
	return err
}

// SendDM sends a direct message. If the user doesn't accept DMs, [Refused] reports true for the error.
func (c *Context) SendDM(user snowflake.ID, m dgo.MessageCreate) error {
	client, err := c.REST()
	if err != nil {
		return err
	}
	_, err = sendDM(client, user, m)
	return err
}

func sendDM(client disgorest.Rest, user snowflake.ID, m dgo.MessageCreate) (*dgo.Message, error) {
	channel, err := client.CreateDMChannel(user)
	if err != nil {
		return nil, err
	}
	return client.CreateMessage(channel.ID(), m)
}
