package botnode

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/commands"
	"github.com/botnode/botnode/internal/diagnostics/stack"
)

// Group applies its options to everything that is registered in it. [Bot.With] returns a group that does only that.
// [Bot.Group] returns a group that is also a slash command, to which [Slash] adds subcommands.
//
// The checks of nested groups add up, and those of the outermost group run first. For other options, such as Timeout,
// the innermost group wins.
type Group struct {
	bot    *Bot
	parent *Group // nil for the outermost
	opts   []Option
	uses   registration // the kinds of function that are registered in the group

	// The remaining fields are zero for a group that With has returned.
	name, description string
	options           []dgo.ApplicationCommandOption // the subcommands so far; or a command's options
	isCommand         bool                           // true for a command of Slash, false for a group of commands
	position          int                            // 1 + its index in its parent's definition; 0 until published
}

// Registrar is where commands are registered: a [Bot] or a [Group].
type Registrar interface {
	With(opts ...Option) *Group
}

// With returns a group that gives options to commands, components and modals:
//
//	bot.With(botnode.OwnerOnly()).Component("shutdown", f)
func (b *Bot) With(opts ...Option) *Group { return &Group{bot: b, opts: slices.Clone(opts)} }

// With returns the same group with further options, which apply only to what is registered in the result.
func (g *Group) With(opts ...Option) *Group {
	return &Group{bot: g.bot, parent: g, opts: slices.Clone(opts)}
}

// Group returns a slash command that has subcommands, such as /ticket for /ticket open.
func (b *Bot) Group(name, description string, opts ...Option) *Group {
	return b.With().Group(name, description, opts...)
}

// Group returns a group of subcommands, such as /config roles. Discord allows no deeper nesting.
func (g *Group) Group(name, description string, opts ...Option) *Group {
	inner := g.child(name, description, opts)
	if len(inner.path()) > 2 {
		panic(fmt.Errorf("botnode: group %s is nested too deeply: "+
			"Discord allows only /command group subcommand", inner.title()))
	}
	return inner
}

// Component is [Bot.Component] with the group's options.
func (g *Group) Component(pattern string, f func(*Interaction) error) {
	g.bot.routes().Component(pattern, g.route(f))
}

// Modal is [Bot.Modal] with the group's options.
func (g *Group) Modal(pattern string, f func(*Interaction) error) {
	g.bot.routes().Modal(pattern, g.route(f))
}

// child returns a group or a command in g.
func (g *Group) child(name, description string, opts []Option) *Group {
	if name == "" {
		panic(fmt.Errorf("botnode: command with description %q needs a name", description))
	}
	inner := g.With(opts...)
	inner.name = name
	inner.description = description
	return inner
}

// chain returns g and the groups around it, the outermost first. It is empty for nil.
func (g *Group) chain() []*Group {
	if g == nil {
		return nil
	}
	return append(g.parent.chain(), g)
}

// named returns g or the nearest group around it that has a name, or nil.
func (g *Group) named() *Group {
	for g != nil && g.name == "" {
		g = g.parent
	}
	return g
}

func (g *Group) path() (names []string) {
	for _, outer := range g.chain() {
		if outer.name != "" {
			names = append(names, outer.name)
		}
	}
	return names
}

// title returns the command as a user types it.
func (g *Group) title() string { return "/" + strings.Join(g.path(), " ") }

// settings returns what the options of g and of the groups around it say.
func (g *Group) settings() *handler { return new(handler).with(g.chain()) }

// publish writes a named group into the definition of its slash command, replacing what an earlier call has written. It
// repeats that for each named group around it, up to the command.
func (g *Group) publish() {
	above := g.parent.named()
	if above == nil {
		def := dgo.SlashCommandCreate{Name: g.name, Description: g.description, Options: slices.Clone(g.options)}
		g.position = g.define(def, g.position)
		return
	}
	h := g.settings()
	if len(h.edits) > len(above.settings().edits) {
		panic(fmt.Errorf("botnode: %s: the Customize option applies to a whole command: "+
			"pass it to the top-level group /%s", g.title(), g.path()[0]))
	}
	if h.userInstall && !above.settings().userInstall {
		panic(fmt.Errorf("botnode: %s: the UserInstall option applies to a whole command: "+
			"pass it to the top-level group /%s", g.title(), g.path()[0]))
	}
	if g.position == 0 {
		above.options = append(above.options, nil)
		g.position = len(above.options)
	}
	above.options[g.position-1] = commands.Translate(g.asOption(), h.translations)
	above.publish()
}

// asOption returns the definition of a subcommand, or of a group of them.
func (g *Group) asOption() dgo.ApplicationCommandOption {
	if g.isCommand {
		return dgo.ApplicationCommandOptionSubCommand{Name: g.name, Description: g.description, Options: g.options}
	}
	group := dgo.ApplicationCommandOptionSubCommandGroup{Name: g.name, Description: g.description}
	for _, o := range g.options {
		group.Options = append(group.Options, o.(dgo.ApplicationCommandOptionSubCommand))
	}
	return group
}

// define adds a command to the definitions that are sent to Discord, after applying the group's options to it. It
// returns the command's position, which is 1 + its index. If position isn't 0, the command at that position is replaced
// instead.
func (g *Group) define(def dgo.ApplicationCommandCreate, position int) int {
	table := g.bot.routes()
	def = g.settings().amend(def)
	g.noteUse(forCommand)
	g.bot.userInstalls = g.bot.userInstalls || g.settings().userInstall
	others := table.Defined
	if position > 0 {
		others = nil
	}
	if err := commands.Check(def, others); err != nil {
		panic(err)
	}
	if position > 0 {
		table.Defined[position-1] = def
		return position
	}
	table.Define(def)
	if def.Type() == dgo.ApplicationCommandTypeSlash {
		g.noteUse(forSlash)
	}
	return len(table.Defined)
}

// route is the function of a command, a component, a modal or an autocompletion, with its options.
type route struct {
	run       func(*Interaction) error // with its middleware, checks and limits
	groups    []*Group                 // whose options apply, the outermost first
	completes string                   // for an autocompletion, the path of its command
	site      stack.Stack              // where it was registered
}

// commandOptions holds the options that only commands, components and modals take.
type commandOptions struct {
	checks []func(*Interaction) error
	limits []limit
	// checksInteraction is set if a check needs an Interaction, so that it can't be applied to a message that answers a
	// question. Requires and GuildOnly don't set it: permissions and guildOnly describe them fully.
	checksInteraction bool

	// The remaining fields go into a command's definition.
	permissions  dgo.Permissions
	guildOnly    bool
	userInstall  bool
	completions  []completion
	translations []commands.Translation
	edits        []func(*dgo.SlashCommandCreate)
}

// route returns the route of a function that is registered in g.
func (g *Group) route(f func(*Interaction) error) *route {
	if f == nil {
		panic(errors.New("botnode: a subcommand, component, modal or autocompletion needs a handler function"))
	}
	if h := g.settings(); h.filter != nil || h.upcoming || h.clicks || h.queued {
		panic(errors.New("botnode: the options Filter, Upcoming, Clicks and QueueRuns " +
			"don't apply to commands, components or modals: remove them. To reject an interaction, use Check"))
	}
	g.noteUse(forRoute)
	g.bot.routes() // before wrapRoute, which must know the middleware that is around the handler
	return &route{groups: g.chain(), site: stack.Program(), run: g.bot.wrapRoute(func(i *Interaction) error {
		return i.runChecked(g.bot.handlerFor(i.entry, InteractionsHandler), f)
	})}
}

// handlerFor returns the named handler with the options that apply to an entry, or nil if there is no such handler. For
// an interaction, the result is a copy of InteractionsHandler with the options of the command, component or modal.
func (b *Bot) handlerFor(e *fsm.Entry, name string) *handler {
	h := b.handlers[name]
	if name != InteractionsHandler || b.router == nil {
		return h
	}
	r, found := b.router.Find(e.Raw)
	if !found {
		return h
	}
	if r.Do.completes == "" {
		return h.with(r.Do.groups)
	}
	// An autocompletion gets its command's checks, since suggestions may reveal what the checks protect. It gets none
	// of the other options, because suggestions are asked for at each keystroke, and must not wait.
	completing := *h
	completing.checks = h.with(b.router.Slash(r.Do.completes).groups).checks
	return &completing
}

// with returns a copy of h with the options of groups applied. h itself stays unchanged, because options clip a list
// before they append to it.
func (h *handler) with(groups []*Group) *handler {
	out := *h
	for _, g := range groups {
		for _, o := range g.opts {
			o(&out)
		}
	}
	return &out
}

// amend returns a command's definition as the options change it.
func (o *commandOptions) amend(def dgo.ApplicationCommandCreate) dgo.ApplicationCommandCreate {
	if slash, ok := def.(dgo.SlashCommandCreate); ok {
		for _, edit := range o.edits {
			edit(&slash)
		}
		def = slash
	}
	def = commands.Restrict(def, o.permissions, o.guildOnly)
	if o.userInstall {
		def = commands.ForUserInstalls(def)
	}
	return commands.Translate(def, o.translations)
}

// checkFor panics if the named event handler has a check, a limit or another option for commands. The option would do
// nothing, while the author believes that it guards the handler. InteractionsHandler may not have such options either,
// since it also runs the function of Unrouted and the answers to questions.
func (o *commandOptions) checkFor(name string) {
	if len(o.checks)+len(o.limits)+len(o.completions)+len(o.translations)+len(o.edits) > 0 {
		panic(fmt.Errorf("botnode: event handler %q has an option that applies only to commands (a check, Cooldown, "+
			"MaxConcurrent, Complete, Localize or Customize). Pass that option to Slash, Group or With instead. "+
			"To restrict an event handler, use Filter or middleware, or call UseCooldown in it", name))
	}
}
