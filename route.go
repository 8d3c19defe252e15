package botnode

import (
	"errors"
	"fmt"
	"slices"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/commands"
	"github.com/botnode/botnode/internal/stack"
)

// route is the function of a command, a component, a modal or an autocompletion, with its options.
type route struct {
	run       func(*Interaction) error // with its middleware, checks and limits
	groups    []*Group                 // whose options apply, the outermost first
	completes string                   // for an autocompletion, the path of its command
	bounded   bool                     // run checks the bounds of the options itself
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

// inherit puts the options of g before the route's own. No group counts twice.
func (r *route) inherit(g *Group) {
	outer := g.chain()
	own := slices.DeleteFunc(r.groups, func(g *Group) bool { return slices.Contains(outer, g) })
	r.groups = append(outer, own...)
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
	groups := b.definedIn(r.Do.completes).chain()
	if command := b.router.Slash(r.Do.completes); command != nil {
		groups = command.groups
	}
	completing := *h
	completing.checks = h.with(groups).checks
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
