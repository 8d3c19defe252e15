package botnode

import (
	"fmt"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/author/commands"
	"github.com/botnode/botnode/internal/author/routes"
	"github.com/botnode/botnode/internal/story"
)

// InteractionsHandler is the name of the handler that runs all commands, components, modals and autocompletions. The
// journal knows them as this one handler, however many commands the bot has.
const InteractionsHandler = "interactions"

// Command registers an application command, and f to handle it. The cluster's leader sends the definition to Discord:
// see [Bot.CommandsIn]. For a command with subcommands, f is nil, and [Bot.Subcommand] registers the functions. To give
// a command options, use [Bot.With].
//
// Like all registrations, Command panics on a programming error, or on a definition that Discord would refuse, such as
// two commands of one name, a name with capitals, two options of one name, or more than 25 choices.
//
// Deprecated: Use [Slash], [UserCommand] or [MessageCommand]. [Customize] sets any field of a slash command.
func (b *Bot) Command(def dgo.ApplicationCommandCreate, f func(*Interaction) error) {
	b.With().Command(def, f)
}

// Subcommand registers the function of a subcommand by its path, such as "config/set" or "config/roles/add". Register
// its command first.
//
// Deprecated: Use [Slash] in a [Bot.Group].
func (b *Bot) Subcommand(path string, f func(*Interaction) error) {
	b.With().Subcommand(path, f)
}

// Component registers a function for the message components whose custom_id
// matches a pattern such as "vote/{poll}/{choice}". Slashes separate segments. A
// segment in braces matches any non-empty segment, which Interaction.Var returns.
// If several patterns match, a literal segment wins over one in braces, from left
// to right.
func (b *Bot) Component(pattern string, f func(*Interaction) error) {
	b.With().Component(pattern, f)
}

// Modal registers a function for the modals whose custom_id matches a pattern,
// as for Component.
func (b *Bot) Modal(pattern string, f func(*Interaction) error) {
	b.With().Modal(pattern, f)
}

// Autocomplete registers a function that completes the options of a slash
// command, by the command's path. It runs only for users who pass the command's checks.
//
// Deprecated: Use [Complete], an option of [Slash].
func (b *Bot) Autocomplete(path string, f func(*Interaction) error) {
	r := b.With().route(f)
	r.completes = path
	b.routes().Autocomplete(path, r)
}

// Unrouted registers the function for interactions that no other function is registered for. These are the components
// of old messages, and the commands of an older or newer version of the program, including commands that differ only in
// their options.
//
// Without such a function, the user gets an ephemeral message that the command or component isn't available. That
// message is left out if the bot has other handlers of INTERACTION_CREATE, since one of those may answer.
func (b *Bot) Unrouted(f func(*Interaction) error) {
	b.routes()
	b.unrouted = b.wrapRoute(f)
}

// CommandsIn registers the commands in these guilds instead of globally. Use it for testing, since a guild's commands
// change at once.
func (b *Bot) CommandsIn(guilds ...snowflake.ID) {
	b.routes()
	b.guilds = guilds
}

// routes returns the table of the functions that handle interactions. The first call creates the table, and registers
// InteractionsHandler.
func (b *Bot) routes() *routes.Table[*route] {
	if b.router == nil {
		b.router = routes.New[*route]()
		b.slashGroups = make(map[string]*Group)
		b.routerMiddleware = len(b.middleware)
		OnRaw(b, InteractionsHandler, discord.EventInteractionCreate, b.route)
	}
	return b.router
}

// definitions returns the definitions of the commands, as they are sent to Discord.
func (b *Bot) definitions() []dgo.ApplicationCommandCreate {
	switch {
	case b.router == nil:
		return nil
	case b.userInstalls:
		return commands.DefaultToGuildInstalls(b.router.Defined)
	}
	return b.router.Defined
}

// route is the function of InteractionsHandler. It passes an interaction to the open question that it answers, or else
// to the command, component or modal that is registered for it.
func (b *Bot) route(c *Context) error {
	v, err := c.Decode()
	if err != nil {
		return err
	}
	e, ok := v.(gateway.EventInteractionCreate)
	if !ok {
		return fmt.Errorf("internal error: the interaction in event %d has unexpected Go type %T", c.Position(), v)
	}
	i := &Interaction{Context: c, Interaction: e.Interaction}
	if answersQuestion, err := i.answerQuestionByClick(); answersQuestion {
		return err
	}
	if r, found := b.router.Find(c.Raw()); found {
		c.command = r.Name
		i.vars = r.Vars
		if err := b.router.CheckOptions(e.Interaction, !r.Do.bounded); err != nil && !b.SkipVersionChecks {
			return b.outdated(i, err)
		}
		return r.Do.run(i)
	}
	c.api.Notes.Skip(story.NoCommand)
	switch {
	case b.unrouted != nil:
		return b.unrouted(i)
	case len(b.types[discord.EventInteractionCreate]) > 1:
		return nil
	}
	c.warnUnmatched()
	return replyUnknown(i)
}

// replyUnknown tells a user that the bot doesn't know the interaction. A component's
// message is left unchanged, since a running handler may still wait for it.
func replyUnknown(i *Interaction) error {
	switch i.Interaction.(type) {
	case dgo.AutocompleteInteraction:
		return i.Choices()
	case dgo.ApplicationCommandInteraction:
		return i.RespondEphemeral("This command isn't available. It may have just changed: try again in a minute.")
	case dgo.ComponentInteraction, dgo.ModalSubmitInteraction:
		return i.RespondEphemeral("This is no longer available. Run the command again.")
	}
	return nil
}
