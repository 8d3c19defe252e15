//go:build unix

package scenario

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/disgo/rest"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/untyped"
)

// publicBot is a bot in other people's guilds: tickets, moderation, reminders and questions.
//
// The test names each event, and the bot puts that name and a word into each request, such as "e12-log": into
// the text of a message, the name of a channel, or the reason for the audit log.
var publicBot = testbot.Bot{Name: "public", New: func(p *testbot.Process) *botnode.Bot {
	b := botnode.New()
	sender := rest.WithHeader("Process-Id", strconv.Itoa(p.PID)) // tells the test which process has sent a request
	untyped.Slash(b, command("ticket", "event"), func(i *botnode.Interaction) error { return openTicket(i, sender) })
	untyped.Slash(b, command("ban", "event", "user", "log"), ban)
	b.Component("role/{event}/{role}", giveRole)
	botnode.On(b, "chat", chat)
	botnode.NewTimer(b, "remind", remind)
	botnode.OnAnswer(b, "color", thank)
	b.OnRefused(func(c *botnode.Context, _ botnode.Refusal) error { return c.KV().Add("refusals", 1) })
	return b
}}

func command(name string, options ...string) discord.SlashCommandCreate {
	def := discord.SlashCommandCreate{Name: name, Description: name}
	for _, o := range options {
		def.Options = append(def.Options, discord.ApplicationCommandOptionString{Name: o, Description: o})
	}
	return def
}

type reminder struct {
	User snowflake.ID
	Text string
}

// chat handles "!VERB EVENT CHANNEL TEXT", and repeats the user's text.
func chat(c *botnode.Context, m gateway.EventMessageCreate) error {
	words := strings.SplitN(m.Content, " ", 4)
	if len(words) < 4 || m.Author.Bot {
		return nil
	}
	event, channel := words[1], snowflake.MustParse(words[2])
	text := func(what string) string { return event + "-" + what + " " + words[3] }
	switch words[0] {
	case "!say":
		if err := c.Reply(text("reply")); err != nil {
			return err
		}
		return c.AnnounceIn(channel, discord.MessageCreate{Content: text("log")})
	case "!post":
		return c.SendMessage(channel, botnode.Text("%s", text("post")))
	case "!remind":
		return untyped.Timer("remind").After(c, time.Second, reminder{m.Author.ID, text("dm")})
	case "!ask":
		return c.Ask("color", botnode.Question{Message: discord.MessageCreate{Content: text("question")}}, event)
	}
	return nil
}

func remind(c *botnode.Context, r reminder) error {
	client, err := c.REST()
	if err != nil {
		return err
	}
	dm, err := client.CreateDMChannel(r.User)
	if err != nil {
		return err
	}
	return c.SendMessage(dm.ID(), botnode.Text("%s", r.Text))
}

func thank(c *botnode.Context, event string, a botnode.Answer) error {
	if a.TimedOut() {
		return c.Announce(event + "-timeout")
	}
	return c.Reply(event + "-thanks " + a.Message.Content)
}

// ban tells the moderator of a refusal, and succeeds.
func ban(i *botnode.Interaction) error {
	o := i.Options()
	event, user, log := o.String("event"), snowflake.MustParse(o.String("user")), snowflake.MustParse(o.String("log"))
	client, err := deferred(i)
	if err != nil {
		return err
	}
	err = client.AddBan(*i.GuildID(), user, 0, rest.WithReason(event+"-ban"))
	if botnode.Refused(err) {
		return i.Announce(event + "-sorry")
	}
	if err != nil {
		return err
	}
	return errors.Join(i.Announce(event+"-answer"), i.AnnounceIn(log, discord.MessageCreate{Content: event + "-log"}))
}

// giveRole fails with a refusal.
func giveRole(i *botnode.Interaction) error {
	event, role := i.Var("event"), snowflake.MustParse(i.Var("role"))
	client, err := deferred(i)
	if err != nil {
		return err
	}
	if err := client.AddMemberRole(*i.GuildID(), i.User().ID, role, rest.WithReason(event+"-role")); err != nil {
		return err
	}
	_, err = i.Edit(discord.MessageUpdate{Content: new(event + "-answer")})
	return err
}

func deferred(i *botnode.Interaction) (rest.Rest, error) {
	if err := i.Defer(true); err != nil {
		return nil, err
	}
	return i.REST()
}
