package drafts

import (
	"maps"
	"slices"
)

// DiscardWrites takes back the handler's writes so far. The turn keeps its place, and its commit still depends on all
// that it has read, the reads of its updates included.
func (t *Turn) DiscardWrites() {
	t.KeepUpdates()
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	if !t.running {
		return
	}
	t.log, t.view = nil, view{}
	if t.placed {
		t.d.refresh(slices.Sorted(maps.Keys(t.lines))...)
	}
}
