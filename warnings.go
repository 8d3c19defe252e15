package botnode

import (
	"fmt"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/logthrottle"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// This file warns of registrations that are probably mistakes: options that have no effect where they are given, and
// custom id patterns that don't match as their author expects. None of these panics, because such a program works, and
// a pattern may be meant as it is written.

// registration is a bit set of the kinds of function that take options.
type registration uint8

const (
	forEvent       registration = 1 << iota // On and OnRaw
	forInteraction                          // handlers of On and OnRaw for INTERACTION_CREATE
	forTimer
	forSchedule
	forAnswer
	forRoute   // a command, a component or a modal
	forCommand // a slash command or a context menu
	forSlash
)

// optionUse describes one option of a handler: whether it is given, for which kinds of function it works, and the hint
// for an author who gives it to another kind.
type optionUse struct {
	name  string
	given bool
	works registration
	hint  string
}

// optionUses lists all options except checks and limits, which panic where they don't work.
func (h *handler) optionUses() []optionUse {
	const shared = "all functions of OnAnswer share their handlers: let the function set a timer that has the option"
	return []optionUse{
		{"Timeout", h.policy.Timeout != 0, ^forAnswer, shared},
		{"Retries", h.policy.Attempts != 0, ^forAnswer, shared},
		{"InOrder", h.order != nil, ^forAnswer, shared},
		{"Filter", h.filter != nil, ^forAnswer, "answers aren't filtered: return a UserError to reject one"},
		{"AutoDefer", h.autoDefer, forRoute, "only commands, components and modals are deferred automatically: " +
			"give a slow handler a Timeout, and in OnAnswer call Click.Defer"},
		{"AnyAge", h.anyAge, forRoute | forInteraction, "it applies only to handlers of interactions: remove it"},
		{"Upcoming", h.upcoming, forEvent, "it applies only to OnRaw: remove it"},
		{"Clicks", h.clicks, forAnswer, "it applies only to OnAnswer: remove it"},
		{"QueueRuns", h.queued, forSchedule, "it applies only to Every and Cron: to queue events, use InOrder"},
		{"Complete", len(h.completions) > 0, forSlash, "only slash commands have options: pass it to Slash"},
		{"Customize", len(h.edits) > 0, forSlash, "it edits the definition of a slash command: pass it to Slash"},
		{"Localize", len(h.translations) > 0, forCommand, "it translates only definitions: pass it to a command"},
		{"UserInstall", h.userInstall, forCommand, "Discord installs only commands: pass it to a command"},
	}
}

// registeredAs returns the kind of the handler with this name.
func (h *handler) registeredAs(name string) registration {
	switch {
	case h.event == fsm.EventTimer:
		return forTimer
	case h.event == fsm.EventTick:
		return forSchedule
	case h.event != discord.EventInteractionCreate:
		return forEvent
	case name == InteractionsHandler:
		return forRoute
	}
	return forEvent | forInteraction
}

// noteUse records, in g and the groups around it, that a kind of function is registered there. An option of a group
// counts as used if it works for at least one of the group's functions.
func (g *Group) noteUse(kind registration) {
	for _, outer := range g.chain() {
		if outer.uses == 0 {
			g.bot.groups = append(g.bot.groups, outer)
		}
		outer.uses |= kind
	}
}

// ignoredOptions calls report for each option without effect.
func (b *Bot) ignoredOptions(report func(option, where, hint string)) {
	check := func(h *handler, kind registration, where string) {
		for _, use := range h.optionUses() {
			if use.given && use.works&kind == 0 {
				report(use.name, where, use.hint)
			}
		}
	}
	for name, h := range b.handlers {
		check(h, h.registeredAs(name), fmt.Sprintf("handler %q", name))
	}
	for name, f := range b.questions {
		check(f.options, forAnswer, fmt.Sprintf("OnAnswer %q", name))
	}
	for _, g := range b.groups {
		check(new(handler).with([]*Group{g}), g.uses, "a context menu, component or modal")
	}
	if b.userInstalls && len(b.guilds) > 0 {
		report("UserInstall", "a command", "users can install only global commands: remove CommandsIn")
	}
}

func (rt *runtime) warnIgnoredOptions() {
	rt.bot.ignoredOptions(func(option, where, hint string) {
		rt.log().Warn("an option has no effect where it is given", zap.String("code", "option_ignored"),
			zap.String("option", option), zap.String("given_to", where), zap.String("hint", hint))
	})
}

// warnLiteralBraces warns of patterns such as "vote:{x}", whose braces are matched literally.
func (rt *runtime) warnLiteralBraces() {
	if rt.bot.router == nil {
		return
	}
	for _, pattern := range rt.bot.router.LiteralBraces() {
		rt.log().Warn("braces in this custom ID pattern are matched literally, not as a variable",
			zap.String("code", "pattern_mismatch"),
			zap.String("pattern", pattern),
			zap.String("hint", "a variable must fill a whole segment between slashes, as in vote/{choice}"))
	}
}

// warnUnmatched warns of a component or a modal whose custom id no pattern matches.
func (c *Context) warnUnmatched() {
	id := jsonscan.String(jsonscan.Get(jsonscan.Get(c.Raw(), "data"), "custom_id"))
	if id != "" {
		c.rt.warnPattern("no registered pattern matches the custom ID of a component or modal",
			zap.String("custom_id", id), zap.Strings("patterns", c.rt.bot.router.Patterns()))
	}
}

func (rt *runtime) warnPattern(message string, fields ...zap.Field) {
	fields = append(fields, zap.String("code", "pattern_mismatch"), logthrottle.Now())
	rt.warnings.Add(message, func(times int) { rt.log().Warn(message, append(fields, zap.Int("times", times))...) })
}

// warnUnusedMiddleware warns of a call of Use after the last registration. Such middleware never runs, although the
// author may rely on it to guard handlers.
func (rt *runtime) warnUnusedMiddleware() {
	if unused := len(rt.bot.middleware) - rt.bot.middlewareUsed; unused > 0 {
		rt.log().Warn("middleware is unused: call Use before registering the handlers it should wrap",
			zap.String("code", "middleware_unused"), zap.Int("count", unused))
	}
}
