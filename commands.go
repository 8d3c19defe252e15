package botnode

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/author/commands"
	"github.com/botnode/botnode/internal/author/options"
	"github.com/botnode/botnode/internal/author/routes"
	"github.com/botnode/botnode/internal/diagnostics/story"
)

// Slash registers a slash command, or a subcommand if in is a group with a name. The fields of the struct T are its
// options; struct{} means none. The field MaxUsers is the option max_users.
//
// A field is a string, an integer, a float, a bool, a time.Duration, a snowflake.ID, or one of disgo's User, Member,
// ResolvedMember, Role, ResolvedChannel and Attachment. It is optional if it is a pointer or has a default. Embedded
// structs add their fields. The tags are:
//
//	desc:"How many"             the description; without it, the name
//	name:"for"                  another name
//	min:"1" max:"100"           bounds of a number or a duration, or of a string's length
//	choices:"red,Dark blue=db"  values, or labels with values
//	channels:"text,thread"      also voice, category, announcement, stage, forum, media
//	default:"10"                the value if the option is left out; "" for the zero value
//
// f gets only values that fit the tags. If a value doesn't fit, the user is told what is wrong, as by [UserError]. Like
// all registrations, Slash panics on a programming error, such as an unknown tag, or on a definition that Discord would
// refuse. The cluster's leader sends the definition to Discord: see [Bot.CommandsIn].
func Slash[T any](in Registrar, name, description string, f func(*Interaction, T) error, opts ...Option) {
	g := in.With().child(name, description, opts)
	if f == nil {
		panic(fmt.Errorf("botnode: command %s has no handler function", g.title()))
	}
	form, err := g.setOptions(reflect.TypeFor[T]())
	if err != nil {
		panic(fmt.Errorf("botnode: command %s: %w", g.title(), err))
	}
	g.publish()
	g.noteUse(forCommand | forSlash)
	r := g.route(func(i *Interaction) error {
		var values T
		if problem := form.Fill(&values, i.Options()); problem != "" {
			return UserError("%s", problem)
		}
		return f(i, values)
	})
	path := strings.Join(g.path(), "/")
	g.bot.routes().Command(dgo.ApplicationCommandTypeSlash, path, r)
	if all := g.settings().completions; len(all) > 0 {
		completing := g.bot.With().route(func(i *Interaction) error { return i.complete(all) })
		completing.completes = path
		g.bot.routes().Autocomplete(path, completing)
	}
}

// setOptions makes g a command whose options are the fields of a struct.
func (g *Group) setOptions(t reflect.Type) (*options.Form, error) {
	form, err := options.Of(t)
	if err != nil {
		return nil, err
	}
	for _, c := range g.settings().completions {
		if err := form.Complete(c.option, c.kind); err != nil {
			return nil, fmt.Errorf("invalid Complete option: %w", err)
		}
	}
	g.isCommand = true
	g.options, err = form.Definitions()
	return form, err
}

// UserCommand registers a command in the context menu of users. If f takes a member, it isn't run for a user who isn't
// in the guild.
func UserCommand[T dgo.User | dgo.Member | dgo.ResolvedMember](
	in Registrar, name string, f func(*Interaction, T) error, opts ...Option,
) {
	contextMenu(in.With(opts...), dgo.UserCommandCreate{Name: name}, f, func(i *Interaction, target *T) error {
		data := i.Interaction.(dgo.ApplicationCommandInteraction).UserCommandInteractionData()
		member, isMember := data.Resolved.Members[data.TargetID()]
		member.User = data.TargetUser()
		switch target := any(target).(type) {
		case *dgo.User:
			*target = member.User
			return nil
		case *dgo.Member:
			*target = member.Member
		case *dgo.ResolvedMember:
			*target = member
		}
		if !isMember {
			return UserError("That user isn't a member of this server.")
		}
		return nil
	})
}

// MessageCommand registers a command in the context menu of messages.
func MessageCommand(in Registrar, name string, f func(*Interaction, dgo.Message) error, opts ...Option) {
	contextMenu(in.With(opts...), dgo.MessageCommandCreate{Name: name}, f, func(i *Interaction, m *dgo.Message) error {
		*m = i.Interaction.(dgo.ApplicationCommandInteraction).MessageCommandInteractionData().TargetMessage()
		m.GuildID = i.GuildID()
		return nil
	})
}

// contextMenu registers a command whose function gets what read finds in the interaction.
func contextMenu[T any](
	g *Group, def dgo.ApplicationCommandCreate, f func(*Interaction, T) error, read func(*Interaction, *T) error,
) {
	if f == nil {
		panic(fmt.Errorf("botnode: command %q has no handler function", def.CommandName()))
	}
	name := def.CommandName()
	if g.named() != nil {
		panic(fmt.Errorf("botnode: command %q can't be a subcommand of %s: use botnode.Slash", name, g.title()))
	}
	if len(g.settings().completions) > 0 {
		panic(fmt.Errorf("botnode: command %q: the Complete option works only for commands added with botnode.Slash",
			name))
	}
	g.define(def, 0)
	g.bot.routes().Command(def.Type(), name, g.route(func(i *Interaction) error {
		var target T
		if err := read(i, &target); err != nil {
			return err
		}
		return f(i, target)
	}))
}

// Localize translates the names and descriptions of commands, of their options and of their choices. texts maps each
// original text to its translation; other texts are unchanged. The program sees only the original names.
func Localize(locale dgo.Locale, texts map[string]string) Option {
	if _, known := dgo.Locales[locale]; !known || locale == dgo.LocaleUnknown {
		panic(fmt.Errorf("botnode: Localize: unknown locale %q: use a disgo constant such as discord.LocaleGerman",
			string(locale)))
	}
	return func(h *handler) {
		h.translations = append(slices.Clip(h.translations), commands.Translation{Locale: locale, Texts: texts})
	}
}

// UserInstall offers a command also to users who have added the application to their account. They can run it in any
// guild and in all direct messages. With [GuildOnly] or [Requires], they can run it only in guilds. Turn on User
// Install in Discord's developer portal first. The bot's other commands are then offered only where a guild has
// installed the bot.
//
// In a guild or conversation that the bot isn't a member of, it can only answer the interaction, with five follow-ups
// at most. It can't send to the channel, gets no messages from the channel, and has nothing about it in its cache.
func UserInstall() Option { return func(h *handler) { h.userInstall = true } }

// Customize changes the definition of a slash command before Discord gets it, for fields that have no dedicated
// option: NSFW, Contexts, or DefaultMemberPermissions that a guild may override. edit may be called several
// times, each time with a new definition.
func Customize(edit func(*dgo.SlashCommandCreate)) Option {
	return func(h *handler) { h.edits = append(slices.Clip(h.edits), edit) }
}

// Discord's limits on the answer to an autocompletion.
const (
	maxSuggestions = 25
	maxSuggestion  = 100 // characters of a name or a value
)

// completion suggests values for one option.
type completion struct {
	option  string
	kind    dgo.ApplicationCommandOptionType
	suggest func(i *Interaction, typed string) ([]dgo.AutocompleteChoice, error)
}

// Complete is an option of [Slash]: f suggests values for the command's option of that name, given what the user has
// typed so far. f returns plain values, or disgo's choices for values with labels. Suggestions that Discord would
// refuse are left out, and the first 25 of the rest are shown. Users may still enter any value.
//
// f runs only for users who pass the command's checks. [Interaction.Completing] returns the command's other options.
// Slash panics if the command has no option of that name, or if the option's type doesn't match V.
func Complete[V string | int | float64 |
	dgo.AutocompleteChoiceString | dgo.AutocompleteChoiceInt | dgo.AutocompleteChoiceFloat](
	option string, f func(i *Interaction, typed string) ([]V, error),
) Option {
	if f == nil {
		panic(fmt.Errorf("botnode: Complete: function for option %q is nil", option))
	}
	var zero V
	c := completion{option: option}
	_, c.kind = asChoice(zero)
	c.suggest = func(i *Interaction, typed string) (choices []dgo.AutocompleteChoice, err error) {
		values, err := f(i, typed)
		for _, v := range values {
			if choice, _ := asChoice(v); choice != nil && choice.ChoiceName() != "" {
				choices = append(choices, choice)
			}
			if len(choices) == maxSuggestions {
				break
			}
		}
		return choices, err
	}
	return func(h *handler) { h.completions = append(slices.Clip(h.completions), c) }
}

// asChoice converts a suggestion to disgo's type, and returns the type of option that the suggestion fits. The choice
// is nil if the value is too long, since Discord would refuse the whole answer.
func asChoice(v any) (dgo.AutocompleteChoice, dgo.ApplicationCommandOptionType) {
	switch v := v.(type) {
	case string:
		return asChoice(dgo.AutocompleteChoiceString{Name: v, Value: v})
	case int:
		return asChoice(dgo.AutocompleteChoiceInt{Name: strconv.Itoa(v), Value: v})
	case float64:
		return asChoice(dgo.AutocompleteChoiceFloat{Name: strconv.FormatFloat(v, 'f', -1, 64), Value: v})
	case dgo.AutocompleteChoiceInt:
		v.Name = shortLabel(v.Name)
		return v, dgo.ApplicationCommandOptionTypeInt
	case dgo.AutocompleteChoiceFloat:
		v.Name = shortLabel(v.Name)
		return v, dgo.ApplicationCommandOptionTypeFloat
	case dgo.AutocompleteChoiceString:
		if utf8.RuneCountInString(v.Value) <= maxSuggestion {
			v.Name = shortLabel(v.Name)
			return v, dgo.ApplicationCommandOptionTypeString
		}
	}
	return nil, dgo.ApplicationCommandOptionTypeString
}

func shortLabel(label string) string {
	if runes := []rune(label); len(runes) > maxSuggestion {
		return string(runes[:maxSuggestion-1]) + "…"
	}
	return label
}

// complete answers an autocompletion. If this version of the program has no function for the focused option, as can
// happen during an upgrade, the answer has no choices.
func (i *Interaction) complete(all []completion) error {
	focused := i.Completing().Focused()
	for _, c := range slices.Backward(all) {
		if c.option != focused.Name {
			continue
		}
		choices, err := c.suggest(i, options.Text(focused.Value))
		if err != nil {
			return err
		}
		return i.suggest(choices...)
	}
	return i.suggest()
}

// InteractionsHandler is the name of the handler that runs all commands, components, modals and autocompletions. The
// journal knows them as this one handler, however many commands the bot has.
const InteractionsHandler = "interactions"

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
		if err := b.router.CheckOptions(e.Interaction); err != nil && !b.SkipVersionChecks {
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

// leavesToOtherHandlers reports whether route has no function for an interaction, and a handler of the event itself may
// answer it.
func (b *Bot) leavesToOtherHandlers(raw []byte) bool {
	if b.router == nil || b.unrouted != nil || len(b.types[discord.EventInteractionCreate]) <= 1 {
		return false
	}
	_, found := b.router.Find(raw)
	return !found
}

// replyUnknown tells a user that the bot doesn't know the interaction. A component's
// message is left unchanged, since a running handler may still wait for it.
func replyUnknown(i *Interaction) error {
	switch i.Interaction.(type) {
	case dgo.AutocompleteInteraction:
		return i.suggest()
	case dgo.ApplicationCommandInteraction:
		return i.RespondEphemeral("This command isn't available. It may have just changed: try again in a minute.")
	case dgo.ComponentInteraction, dgo.ModalSubmitInteraction:
		return i.RespondEphemeral("This is no longer available. Run the command again.")
	}
	return nil
}
