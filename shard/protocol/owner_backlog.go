package protocol

// resumeBelow is the fraction of the bound to which a full backlog must fall before events are proposed again. Without
// this hysteresis, every finished handler would let one event in.
const resumeBelow = 0.75

// updateFull compares the applied backlog with its bound. While the backlog is full the owner proposes no events: what
// it has read stays in a small buffer, its socket isn't read, and Discord keeps the rest. READY, the end of a session
// and the buffered events of an ended session are still committed.
func (o *Owner) updateFull() {
	switch v := &o.view; {
	case v.Bound <= 0 || float64(v.Backlog) <= resumeBelow*float64(v.Bound):
		o.backlogFull = false
	case v.Backlog >= v.Bound:
		o.backlogFull = true
	}
}

// Full reports whether the backlog keeps this owner from proposing events.
func (o *Owner) Full() bool { return o.backlogFull && o.Mine() }

// identifyPaused reports whether the shard needs a new session while the backlog is full. Discord would end each unread
// session in turn, and each costs a session start.
func (o *Owner) identifyPaused() bool { return o.backlogFull && o.view.SID == "" }
