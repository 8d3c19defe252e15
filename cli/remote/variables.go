package remote

import (
	"slices"

	"github.com/botnode/botnode/cli/input"
)

// noteMistyped warns of unknown variables that look like a misspelling of a variable that a client command reads, such
// as BOTNODE_HTTP. Other unknown variables may be meant for the node, which reports them in its own log.
func (a *Caller) noteMistyped() {
	own := input.Variables(input.ScopeGlobal)
	for _, u := range input.UnknownVariables(a.Environ(), nil) {
		if slices.Contains(own, u.Meant) {
			a.Warnf("%s\n", u)
		}
	}
}
