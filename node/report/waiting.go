package report

import (
	"slices"
	"sync"

	"github.com/botnode/botnode/node/status"
)

// WaitingCounters has a function for each part of a node that runs interactions: a bot's handlers, or the workers.
type WaitingCounters struct {
	mu  sync.Mutex // guards all
	all []func(status.Waiting)
}

// Add registers a function that adds the interactions whose users wait for a deferred answer.
func (c *WaitingCounters) Add(count func(status.Waiting)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all = append(c.all, count)
}

func (c *WaitingCounters) count() status.Waiting {
	c.mu.Lock()
	all := slices.Clone(c.all)
	c.mu.Unlock()
	waiting := make(status.Waiting)
	for _, count := range all {
		count(waiting)
	}
	return waiting
}
