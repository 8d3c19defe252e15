package protocol

import (
	"maps"
	"slices"

	"github.com/botnode/botnode/fsm"
)

// seenAlive reports whether a process is known to have been alive in this term.
func (l *Leader) seenAlive(ref fsm.NodeRef) bool {
	_, ok := l.answered[ref]
	return ok || ref == l.Self
}

// planColdStart reports whether shards may be granted, and enlists the live processes in the cluster's run. If an
// enlisted process is still alive, the cluster is not starting from cold, and shards are granted at once.
func (l *Leader) planColdStart(now Time, s *fsm.State, live map[string]liveNode) bool {
	if !l.Begun {
		l.waiting = l.missing(s, live)
		l.Begun = len(l.waiting) == 0 || now >= l.AwaitUntil
	}
	if !l.Begun {
		return false
	}
	l.waiting = nil
	for _, id := range slices.Sorted(maps.Keys(live)) {
		ref := live[id].ref
		if n, _ := s.Node(id); !n.Enlisted && l.seenAlive(ref) {
			l.propose(now, s, "enlist "+ref.String(), &fsm.Enlist{Node: ref})
		}
	}
	return true
}

// missing returns the nodes of Await that are not up, or none if the run has begun.
func (l *Leader) missing(s *fsm.State, live map[string]liveNode) []string {
	for id, n := range live {
		if node, _ := s.Node(id); node.Enlisted && l.seenAlive(n.ref) {
			return nil
		}
	}
	var out []string
	for _, id := range l.Await {
		if n, ok := live[id]; !ok || !l.seenAlive(n.ref) {
			out = append(out, id)
		}
	}
	return out
}

// Waiting returns the nodes that the bots' first start waits for.
func (l *Leader) Waiting() []string { return l.waiting }
