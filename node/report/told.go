package report

import (
	"maps"
	"slices"
	"sync"

	"github.com/botnode/botnode/admin"
)

// Told holds the problems that a node's programs report to operators.
type Told struct {
	mu  sync.Mutex // guards all
	all map[string]admin.Problem
}

// Tell shows a problem of a bot's program in every node's status, replacing an earlier one with the
// same code. An empty message clears that problem.
func (t *Told) Tell(bot string, p admin.Problem) {
	t.mu.Lock()
	defer t.mu.Unlock()
	key := bot + " " + p.Code
	if p.Message == "" {
		delete(t.all, key)
		return
	}
	if t.all == nil {
		t.all = make(map[string]admin.Problem)
	}
	t.all[key] = p
}

// list returns the problems in the order of their bots and codes.
func (t *Told) list() (out []admin.Problem) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(t.all)) {
		out = append(out, t.all[key])
	}
	return out
}
