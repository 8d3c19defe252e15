package setup

import (
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/base/shellword"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// Whatever a container has, and the move can't carry over, stops the move until the owner has decided.

// choices are the owner's decisions: the values of --not-bot, --leave, --files and --accept.
type choices struct{ notBots, leave, files, accept []string }

// question is something that the move can't carry over.
type question struct {
	what string
	// cure is what the owner does before he adds --accept with the value accept. Both may be "".
	cure, accept string
	// leave is the value of --leave with which the bot goes without it, or "".
	leave string
	// afterStop is what is left to do after an --accept, once the old bot is stopped, or "".
	afterStop string
}

// ask adds a problem unless the owner has decided. It reports whether it has added one.
func (d *dockerProject) ask(q question) bool {
	if q.leave != "" && fileset.Covers(d.choices.leave, q.leave) {
		return false
	}
	if slices.Contains(d.choices.accept, q.accept) && q.accept != "" {
		if q.afterStop != "" {
			d.afterStop = append(d.afterStop, q.afterStop)
		}
		return false
	}
	var ways []string
	if q.accept != "" {
		ways = append(ways, q.cure+". To go on, add --accept "+shellword.Quote(q.accept))
	}
	if q.leave != "" {
		ways = append(ways, "if the bot doesn't need it, add --leave "+pathWord(q.leave))
	}
	if p := (problem{what: q.what, cure: strings.Join(ways, "; or, ")}); !slices.Contains(d.problems, p) {
		d.problems = append(d.problems, p)
	}
	return true
}
