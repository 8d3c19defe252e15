package status

import (
	"slices"
	"strings"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/fsm"
)

// Strangers are the nodes that a placement names and the cluster doesn't have.
func Strangers(placement string, member func(id string) bool) []string {
	p, err := fsm.ParsePlacement(placement)
	if err != nil {
		return nil // for example, the syntax of a newer version
	}
	return slices.DeleteFunc(p.Names(), member)
}

// placement finds nodes that a bot's placement names and the cluster doesn't have.
func (f *finder) placement(b *admin.Bot) {
	names := Strangers(b.Placement, func(id string) bool {
		return slices.ContainsFunc(f.Status.Nodes, func(n admin.Node) bool { return n.ID == id })
	})
	if len(names) == 0 {
		return
	}
	others := ""
	if p, _ := fsm.ParsePlacement(b.Placement); len(names) == len(p.Names()) {
		others = ", and no other node"
	}
	f.add("placement_unknown_node", "have them join, or change it: `botnode config apply`",
		"the placement of bot %s names %s, which the cluster doesn't have%s", b.Name, strings.Join(names, ", "), others)
}
