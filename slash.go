package botnode

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode/internal/author/commands"
	"github.com/botnode/botnode/internal/author/options"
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
// all registrations, Slash panics on a programming error, such as an unknown tag.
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
	r.bounded = true
	path := strings.Join(g.path(), "/")
	g.bot.routes().Command(dgo.ApplicationCommandTypeSlash, path, r)
	if all := g.settings().completions; len(all) > 0 {
		g.bot.Autocomplete(path, func(i *Interaction) error { return i.complete(all) })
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
	g.Command(def, func(i *Interaction) error {
		var target T
		if err := read(i, &target); err != nil {
			return err
		}
		return f(i, target)
	})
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
