package status

import (
	"slices"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
)

// UnknownNodes are the nodes that a placement names and the cluster doesn't have.
func UnknownNodes(placement string, member func(id string) bool) []string {
	p, err := fsm.ParsePlacement(placement)
	if err != nil {
		return nil // for example, the syntax of a newer version
	}
	return slices.DeleteFunc(p.Names(), member)
}

// placement finds nodes that a bot's placement names and the cluster doesn't have.
func (f *finder) placement(b *api.Bot) {
	names := UnknownNodes(b.Placement, func(id string) bool {
		return slices.ContainsFunc(f.Status.Nodes, func(n api.Node) bool { return n.ID == id })
	})
	if len(names) == 0 {
		return
	}
	others := ""
	if p, _ := fsm.ParsePlacement(b.Placement); len(names) == len(p.Names()) {
		others = "; none of the listed nodes exists"
	}
	f.add("placement_unknown_node",
		"change the placement with `botnode config set`, or add those nodes with "+addCure,
		"the shard placement of bot %s lists nodes that are not in the cluster: %s%s",
		b.Name, strings.Join(names, ", "), others)
}
