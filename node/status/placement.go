package status

import (
	"slices"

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
