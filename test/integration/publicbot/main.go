// Command publicbot is a bot in other people's guilds: tickets, moderation, reminders and questions.
//
// The test names each event, and the bot puts that name and a word into each request, such as "e12-log": into
// the text of a message, the name of a channel, or the reason for the audit log.
package main

import (
	"github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode"
)

func main() {
	b := botnode.New()
	b.Command(command("ticket", "event"), openTicket)
	b.Command(command("ban", "event", "user", "log"), ban)
	b.Component("role/{event}/{role}", giveRole)
	botnode.On(b, "chat", chat)
	botnode.OnTimer(b, "remind", remind)
	botnode.OnAnswer(b, "color", thank)
	b.OnRefused(func(c *botnode.Context, _ botnode.Refusal) error { return c.KV().Add("refusals", 1) })
	botnode.Main(b)
}

func command(name string, options ...string) discord.SlashCommandCreate {
	def := discord.SlashCommandCreate{Name: name, Description: name}
	for _, o := range options {
		def.Options = append(def.Options, discord.ApplicationCommandOptionString{Name: o, Description: o})
	}
	return def
}
