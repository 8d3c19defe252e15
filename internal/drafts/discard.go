package drafts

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
	t.d.refreshAll(t)
}
