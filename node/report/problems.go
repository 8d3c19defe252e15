package report

import (
	"maps"
	"slices"
	"sync"

	"github.com/botnode/botnode/admin/api"
)

// Problems holds the problems that a node's programs report to operators.
type Problems struct {
	mu  sync.Mutex // guards all
	all map[string]api.Problem
}

// Set shows a problem of a bot's program in every node's status, replacing an earlier one with the
// same code. An empty message clears that problem.
func (ps *Problems) Set(bot string, p api.Problem) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	key := bot + " " + p.Code
	if p.Message == "" {
		delete(ps.all, key)
		return
	}
	if ps.all == nil {
		ps.all = make(map[string]api.Problem)
	}
	ps.all[key] = p
}

// list returns the problems in the order of their bots and codes.
func (ps *Problems) list() (out []api.Problem) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(ps.all)) {
		out = append(out, ps.all[key])
	}
	return out
}
