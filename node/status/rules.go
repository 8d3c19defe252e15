package status

import (
	"maps"
	"slices"
	"strings"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/problem"
)

// RulesHeld reports whether nodes keep the cluster on older rules (an older data format) than this version knows. holds
// are the values of their --hold-rules.
func RulesHeld(inForce uint64, holds map[string]uint64) bool {
	return len(holds) > 0 && max(inForce, slices.Min(slices.Collect(maps.Values(holds)))) < fsm.KnownRules
}

// rules reports what --hold-rules does: it keeps the cluster on older rules, so that it can go back to its previous
// version, or it came too late for that.
func (f *finder) rules() {
	inForce := f.Status.Rules
	nodes := slices.Sorted(maps.Keys(f.Holds))
	if inForce != 0 && inForce < fsm.OldestRules && !f.Status.Stale { // a stale node may be in the middle of its log
		f.add("rules_too_old", problem.HintOldRules,
			"this node takes no work, because the cluster's data format is rules version %d, and it needs at least %d",
			inForce, fsm.OldestRules)
		return
	}
	if f.Status.RulesHeld {
		f.holdsTooOld(nodes)
		f.add("rules_held", "run `botnode upgrade finalize` once you no longer need to roll back",
			"the cluster stays on the older data format (rules version %d) because --hold-rules is set on %s: "+
				"features that need version %d are unavailable",
			inForce, strings.Join(nodes, ", "), fsm.KnownRules)
		return
	}
	nodes = slices.DeleteFunc(nodes, func(id string) bool { return f.Holds[id] >= inForce })
	if len(nodes) > 0 {
		f.note("rules_not_held",
			"if `botnode setup --upgrade` has set it, there is nothing to do; "+
				"otherwise remove it from the nodes' settings, which needs no restart",
			"the cluster is already at rules version %d (the newer data format), "+
				"so --hold-rules %d on %s has no effect: "+
				"a rollback is no longer possible",
			inForce, f.Holds[nodes[0]], strings.Join(nodes, ", "))
	}
}

// holdsTooOld notes those of the nodes whose --hold-rules is lower than this version can keep the rules.
func (f *finder) holdsTooOld(nodes []string) {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(id string) bool { return f.Holds[id] >= fsm.OldestRules })
	if len(nodes) > 0 {
		f.note("rules_hold_too_old", "to go back further than botnode 0.5, restore a backup from before the upgrade",
			"--hold-rules %d on %s counts as %d, the oldest data format (rules version) that this version supports",
			f.Holds[nodes[0]], strings.Join(nodes, ", "), fsm.OldestRules)
	}
}

// differentVersions notes an upgrade or a deploy that isn't finished.
func (f *finder) differentVersions() {
	var versions groups
	for _, node := range f.Status.Nodes {
		if node.Alive && !node.Outdated { // an outdated node has a problem of its own
			versions.add(node.Version, node.ID)
		}
	}
	if len(versions) < 2 {
		return
	}
	var texts []string
	for _, g := range versions {
		texts = append(texts, g.key+" on "+g.String())
	}
	f.note("versions_differ", "if an upgrade or a deploy was interrupted, run it again",
		"the nodes run different versions: %s", strings.Join(texts, "; "))
}
