package botnode_test

import (
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode"
)

// These mirror docs/commands.md. They have an output, so that they run: a wrong registration would panic.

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
