package fsm

import (
	"fmt"
	"slices"
	"strings"
)

// preferPrefix begins a placement that names nodes.
const preferPrefix = "prefer:"

// Placement is a bot's placement as it is written in its configuration.
type Placement struct {
	// Prefer lists groups of nodes. The bot is spread over the first group that has a live node.
	// Empty means spread over all nodes.
	Prefer [][]string
}

// ParsePlacement parses "spread", or "prefer:" followed by comma-separated groups, each of node
// names joined by plus signs.
func ParsePlacement(text string) (Placement, error) {
	if text == "" || text == "spread" {
		return Placement{}, nil
	}
	list, ok := strings.CutPrefix(text, preferPrefix)
	if !ok {
		return Placement{}, fmt.Errorf("invalid value %q: must be \"spread\", or \"prefer:\" followed by node names "+
			"in order of preference, such as \"prefer:a,b+c\" (use node a; if it is down, use b and c)", text)
	}
	var p Placement
	var seen []string
	for group := range strings.SplitSeq(list, ",") {
		names := strings.Split(group, "+")
		for _, name := range names {
			if name == "" || strings.Trim(name, nodeNameLetters) != "" {
				return Placement{}, fmt.Errorf("%q: invalid node name %q", text, name)
			}
			if slices.Contains(seen, name) {
				return Placement{}, fmt.Errorf("%q lists node %s twice", text, name)
			}
			seen = append(seen, name)
		}
		p.Prefer = append(p.Prefer, names)
	}
	return p, nil
}

// nodeNameLetters are the characters allowed in node ids.
const nodeNameLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

// Group returns the index of a node's group, or the number of groups if the node is in none.
func (p Placement) Group(id string) int {
	i := slices.IndexFunc(p.Prefer, func(names []string) bool { return slices.Contains(names, id) })
	if i < 0 {
		return len(p.Prefer)
	}
	return i
}

// Names returns all nodes that the placement names, in order.
func (p Placement) Names() []string { return slices.Concat(p.Prefer...) }
