package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// Program is what a node's program wants of a bot.
type Program struct {
	Bot       string
	Interests []fsm.Interest
	Listening []string // handlers whose events are optional
	// Asks are the intents that a new cluster would have, by the node's flags, file and program.
	Asks discord.Intents
	// Needs are the privileged intents that the handlers need.
	Needs discord.Intents
	// API is the Discord address that a new cluster would have.
	API string
	// Caches are the cache policies that a new cluster would have, by the node's file and program.
	Caches map[string]fsm.CachePolicy
	// OldValues names the handlers that read old values, by their cache.
	OldValues map[cache.Kind][]string
}

// Unfit reports the intents that a program wants and the bot's configuration lacks: those without which
// a handler gets no events, and the others that the program asks for.
func Unfit(p *Program, have discord.Intents) (out []admin.Problem) {
	var what []string
	var deaf discord.Intents
	for _, i := range unheard(p, have) {
		what = append(what, fmt.Sprintf("%s (handler %s)", i.Type, strings.Join(i.Handlers, ", ")))
		deaf |= discord.IntentsOf(i.Type)
	}
	more := p.Asks &^ (have | deaf)
	cure := "`botnode config set intents=" + (have | deaf | more).Setting(p.Needs) + "`"
	if switches := (deaf | more).Switches(); switches != "" {
		cure = "switch on " + switches + " in Discord's developer portal, then " + cure
	}
	if deaf != 0 {
		out = append(out, admin.Problem{
			Code: "missing_intents", Hint: cure,
			Message: fmt.Sprintf("bot %s isn't sent %s: it doesn't ask for the intents %v", p.Bot, strings.Join(what, ", "), deaf),
		})
	}
	if more != 0 {
		out = append(out, admin.Problem{
			Code: "intents_differ", Hint: cure + "; to do without them, start the nodes with `--intents " + have.Setting(p.Needs) + "`",
			Message: fmt.Sprintf("this node's program or flags ask for the intents %v, which the configuration of bot %s doesn't have", more, p.Bot),
		})
	}
	return out
}

// unheard lists, by event, the handlers whose events never come with the intents in have.
func unheard(p *Program, have discord.Intents) (out []fsm.Interest) {
	for _, i := range p.Interests {
		if have.BringsAny(i.Type) {
			continue
		}
		i.Handlers = slices.DeleteFunc(slices.Clone(i.Handlers), func(name string) bool { return slices.Contains(p.Listening, name) })
		if len(i.Handlers) > 0 {
			out = append(out, i)
		}
	}
	slices.SortFunc(out, func(a, b fsm.Interest) int { return strings.Compare(a.Type, b.Type) })
	return out
}
