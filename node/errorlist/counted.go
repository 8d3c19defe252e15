package errorlist

import (
	"sync"

	"github.com/botnode/botnode/internal/diagnostics/story"
)

// leastCounted is how many of the last failures countedEvents keeps at least.
const leastCounted = 1 << 13

// countedEvents remembers the last failures of Go handlers, so that a group counts an event once, however many attempts
// fail. The zero value is empty.
type countedEvents struct {
	mu           sync.Mutex            // guards both sets
	newer, older map[countedEvent]bool // when newer is full, it replaces older
}

// countedEvent is an event that a group has counted.
type countedEvent struct {
	group           string
	generation, pos uint64
}

// hasCounted records that a run has had a group's error, and reports whether an earlier attempt has had it too.
func (c *countedEvents) hasCounted(group string, e *story.Event, r *story.Run) bool {
	if ofWorker(r) {
		return false // a worker's event runs again only in another process, and each crash counts
	}
	key := countedEvent{group: group, generation: e.Generation, pos: e.Pos}
	c.mu.Lock()
	defer c.mu.Unlock()
	isKnown := c.newer[key] || c.older[key]
	if c.newer == nil || len(c.newer) == leastCounted {
		c.older = c.newer
		c.newer = make(map[countedEvent]bool)
	}
	c.newer[key] = true
	return isKnown && r.Attempt > 1 // the retry of a dead letter begins at 1, and counts again
}
