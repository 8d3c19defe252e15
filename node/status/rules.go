package status

import (
	"maps"
	"slices"
	"strings"

	"github.com/botnode/botnode/fsm"
)

// RulesHeld reports whether nodes hold back rules that this version knows. holds are the values of
// their --hold-rules.
func RulesHeld(inForce uint64, holds map[string]uint64) bool {
	return len(holds) > 0 && max(inForce, slices.Min(slices.Collect(maps.Values(holds)))) < fsm.KnownRules
}

// rules says whether the cluster can go back to its previous version.
func (f *finder) rules() {
	inForce := f.Status.Rules
	nodes := slices.Sorted(maps.Keys(f.Holds))
	if f.Status.RulesHeld {
		f.add("rules_held", "`botnode upgrade finalize`, once you won't go back to the previous version",
			"rules %d are in force, and --hold-rules of %s holds rules %d back: what needs them is refused",
			inForce, strings.Join(nodes, ", "), fsm.KnownRules)
		return
	}
	nodes = slices.DeleteFunc(nodes, func(id string) bool { return f.Holds[id] >= inForce })
	if len(nodes) > 0 {
		f.add("rules_not_held", "take --hold-rules out of the settings; it needs no restart of its own",
			"rules %d are in force, so --hold-rules %d of %s has no effect: "+
				"the previous version can't read this cluster",
			inForce, f.Holds[nodes[0]], strings.Join(nodes, ", "))
	}
}
