package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// Requirements are what a node's program and settings need of a bot's configuration.
type Requirements struct {
	Bot       string
	Interests []fsm.Interest
	Listening []string // handlers whose events are optional
	// Asks are the intents that a new cluster would have according to the node's flags, config file and program.
	Asks discord.Intents
	// Needs are the privileged intents that the handlers need.
	Needs discord.Intents
	// API is the Discord address that a new cluster would have.
	API string
	// Caches are the cache policies that a new cluster would have according to the node's config file and program.
	Caches map[string]fsm.CachePolicy
	// OldValues names the handlers that read old values, by their cache.
	OldValues map[cache.Kind][]string
}

// IntentProblems reports the intents that a program wants and the bot's configuration lacks: those without which
// a handler gets no events, and the others that the program asks for.
func IntentProblems(p *Requirements, have discord.Intents) (out []api.Problem) {
	var what []string
	var lacking discord.Intents
	for _, i := range undelivered(p, have) {
		what = append(what, fmt.Sprintf("%s (handler %s)", i.Type, strings.Join(i.Handlers, ", ")))
		lacking |= discord.IntentsOf(i.Type)
	}
	more := p.Asks &^ (have | lacking)
	hint := "`botnode config set intents=" + (have | lacking | more).Setting(p.Needs) + "`"
	if switches := (lacking | more).Switches(); switches != "" {
		hint = "enable " + switches + " in Discord's developer portal, then " + hint
	}
	if lacking != 0 {
		out = append(out, api.Problem{
			Code: "missing_intents", Hint: hint,
			Message: fmt.Sprintf("bot %s doesn't receive %s: it lacks the intents %v", p.Bot, strings.Join(what, ", "),
				lacking),
		})
	}
	if more != 0 {
		out = append(out, api.Problem{
			Code: "intents_differ",
			Hint: hint + ". To run without these intents, " + nodeFlagCure("intents", have.Setting(p.Needs)),
			Message: fmt.Sprintf("this node's program or flags ask for the intents %v, which bot %s doesn't have",
				more, p.Bot),
		})
	}
	return out
}

// undelivered lists, by event, the handlers whose events never come with the intents in have.
func undelivered(p *Requirements, have discord.Intents) (out []fsm.Interest) {
	for _, i := range p.Interests {
		if have.BringsAny(i.Type) {
			continue
		}
		i.Handlers = slices.DeleteFunc(slices.Clone(i.Handlers),
			func(name string) bool { return slices.Contains(p.Listening, name) })
		if len(i.Handlers) > 0 {
			out = append(out, i)
		}
	}
	slices.SortFunc(out, func(a, b fsm.Interest) int { return strings.Compare(a.Type, b.Type) })
	return out
}
