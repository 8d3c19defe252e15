package botnode_test

import (
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
)

// The examples with an empty output mirror docs/commands.md. The output makes them run, so that a wrong registration
// panics.

func ExampleSlash() {
	type payOptions struct {
		To     discord.User `desc:"Who gets them"`
		Amount int          `desc:"How many" min:"1" max:"1000"`
		Note   string       `max:"80" default:""`
	}

	bot := botnode.New()
	botnode.Slash(bot, "pay", "Give coins", func(i *botnode.Interaction, o payOptions) error {
		if o.To.Bot {
			return botnode.UserError("Bots have no use for coins.")
		}
		return i.Reply(fmt.Sprintf("%d coins for %s.", o.Amount, o.To.Mention()))
	}, botnode.GuildOnly(), botnode.Cooldown(3, time.Minute, botnode.PerUser))
	// Output:
}

func ExampleBot_Group() {
	show := func(i *botnode.Interaction, _ struct{}) error { return i.Reply("Nothing is set.") }
	addRole := func(i *botnode.Interaction, o struct{ Role discord.Role }) error {
		return i.Reply("New members get " + o.Role.Mention() + ".")
	}
	reset := func(i *botnode.Interaction) error { return i.Reply("Nothing to reset.") }

	bot := botnode.New()
	config := bot.Group("config", "Settings", botnode.Requires(discord.PermissionManageGuild))
	botnode.Slash(config, "show", "Show the settings", show) // /config show
	roles := config.Group("roles", "Roles for new members")
	botnode.Slash(roles, "add", "Add a role", addRole) // /config roles add
	config.Component("config/reset", reset)            // a button with the same checks
	// Output:
}

func ExampleComplete() {
	showTag := func(i *botnode.Interaction, o struct{ Name string }) error { return i.Reply("No tags yet.") }
	german := botnode.Localize(discord.LocaleGerman, map[string]string{"tag": "notiz", "Show a tag": "Notiz zeigen"})

	bot := botnode.New()
	botnode.Slash(bot.With(german), "tag", "Show a tag", showTag,
		botnode.Complete("name", func(i *botnode.Interaction, typed string) (names []string, _ error) {
			for key := range i.KV().Range(botnode.Range{Prefix: "tags/" + typed, Limit: 25}) {
				names = append(names, strings.TrimPrefix(key, "tags/"))
			}
			return names, nil
		}))
	// Output:
}

func ExampleUserCommand() {
	bot := botnode.New()
	botnode.UserCommand(bot, "Show avatar", func(i *botnode.Interaction, u discord.User) error {
		return i.Reply(u.EffectiveAvatarURL())
	})
	botnode.MessageCommand(bot, "Count words", func(i *botnode.Interaction, m discord.Message) error {
		return i.Reply(fmt.Sprint(len(strings.Fields(m.Content))))
	})
	// Output:
}

func ExampleBot_With() {
	bot := botnode.New()
	bot.With(botnode.OwnerOnly()).Component("ping", func(i *botnode.Interaction) error { return i.Reply("pong") })
	// Output:
}

func ExampleBot_Modal() {
	bot := botnode.New()
	botnode.Slash(bot, "feedback", "Ask for feedback", func(i *botnode.Interaction, o struct{ Topic string }) error {
		button := discord.NewPrimaryButton("Write", "feedback/"+url.PathEscape(o.Topic))
		return i.Respond(discord.MessageCreate{Content: "What do you think?"}.AddActionRow(button))
	})
	bot.Component("feedback/{topic}", func(i *botnode.Interaction) error {
		form := discord.ModalCreate{CustomID: "feedback/" + i.Var("topic"), Title: "Feedback"}
		return i.Modal(form.AddLabel("Your opinion", discord.NewShortTextInput("text")))
	})
	bot.Modal("feedback/{topic}", func(i *botnode.Interaction) error {
		topic, _ := url.PathUnescape(i.Var("topic"))
		i.Logger().Info("feedback", "topic", topic, "text", i.Submitted().Text("text"))
		return i.RespondEphemeral("Thank you.")
	})
	// Output:
}

// A poll: a command with an option, buttons that carry the poll in their
// custom_id, and a count that no failure changes.
func ExampleBot_Component() {
	bot := botnode.New()
	botnode.Slash(bot, "poll", "Ask everybody", func(i *botnode.Interaction, o struct{ Question string }) error {
		id := i.ID().String()
		return i.Respond(discord.MessageCreate{
			Content: o.Question,
			Components: []discord.LayoutComponent{discord.NewActionRow(
				discord.NewPrimaryButton("Yes", "vote/"+id+"/yes"), discord.NewSecondaryButton("No", "vote/"+id+"/no"),
			)},
		})
	})
	bot.Component("vote/{poll}/{choice}", func(i *botnode.Interaction) error {
		n, err := i.KV().Increment("poll/"+i.Var("poll")+"/"+i.Var("choice"), 1)
		if err != nil {
			return err
		}
		return i.RespondEphemeral(fmt.Sprintf("You are number %d to say %s.", n, i.Var("choice")))
	})
	// bot.Main() starts it; the cluster registers the command.
}

func ExampleInteraction_AnnounceUpdate() {
	const transcript, log = "ada: It is broken.\n", snowflake.ID(1234)
	bot := botnode.New()
	bot.Component("close/{id}", func(i *botnode.Interaction) error {
		i.KV().Delete("ticket/" + i.Var("id"))
		receipt := botnode.Text("Ticket %s is closed.", i.Var("id")).
			AddFile("ticket.txt", "", strings.NewReader(transcript))
		return errors.Join(
			i.AnnounceUpdate(discord.NewMessageUpdate().WithContent("Closed.").ClearComponents()),
			i.AnnounceDM(i.User().ID, receipt),
			i.AnnounceIn(log, botnode.Embed(discord.Embed{Title: "Ticket closed", Description: i.User().Mention()})),
		)
	})
}

// A message is posted after the commit, and edited a minute later.
func Example_editLater() {
	bot := botnode.New()
	end := botnode.NewTimer(bot, "end", func(c *botnode.Context, message snowflake.ID) error {
		api, err := c.REST()
		if err == nil {
			_, err = api.UpdateMessage(c.Origin().Channel, message, discord.NewMessageUpdate().WithContent("Over."))
		}
		if botnode.Refused(err) {
			return nil // it is deleted; an error would discard the timer's writes
		}
		return err
	})
	post := botnode.NewTimer(bot, "post", func(c *botnode.Context, question string) error {
		api, err := c.REST()
		if err != nil {
			return err
		}
		m, err := api.CreateMessage(c.Origin().Channel, botnode.Text("%s", question))
		if err != nil {
			return err
		}
		return end.After(c, time.Minute, m.ID)
	})
	botnode.Slash(bot, "quiz", "Ask a question", func(i *botnode.Interaction, _ struct{}) error {
		return errors.Join(post.After(i, 0, "Tea or coffee?"), i.Announce("Here it comes."))
	})
}

func ExampleBot_OnError() {
	bot := botnode.New()
	bot.OnError(func(i *botnode.Interaction, err error) error {
		if errors.Is(err, sql.ErrConnDone) {
			return botnode.UserError("The shop is closed for a moment. (%s)", i.ErrorID())
		}
		return err // the usual message; nil for none
	})
}

func ExamplePages() {
	bot := botnode.New()
	page := func(i *botnode.Interaction, page int, name string) (discord.MessageCreate, int, error) {
		ranking, e := i.KV().Ranking(name), discord.Embed{Title: "Leaderboard"}
		rows, err := ranking.Page(10*page, 10)
		for _, r := range rows {
			e.Description += fmt.Sprintf("%d. <@%s>: %d\n", r.Rank, r.ID, r.Score)
		}
		n, errLen := ranking.Len()
		return botnode.Embed(e), (n + 9) / 10, errors.Join(err, errLen)
	}
	top := botnode.Pages(bot, "top", page)
	botnode.Slash(bot, "top", "Show the richest", func(i *botnode.Interaction, _ struct{}) error {
		return top(i, "coins")
	})
}
