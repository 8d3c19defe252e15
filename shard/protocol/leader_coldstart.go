package protocol

import (
	"maps"
	"slices"

	"github.com/botnode/botnode/fsm"
)

// seenAlive reports whether a process is known to have been alive in this term.
func (l *Leader) seenAlive(ref fsm.NodeRef) bool {
	_, ok := l.answeredAt[ref]
	return ok || ref == l.Self
}

// planColdStart reports whether shards may be granted. After a cold start, in which no node of the cluster was running
// before, they may be granted only once the nodes of Await are up, or AwaitUntil has passed. From then on planColdStart
// enlists the live processes: it has the state record that they take part in the running cluster. So if a later leader
// finds an enlisted process alive, it knows that this is no cold start, and grants shards at once.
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

// missing returns the nodes of Await that are not up. It returns none if an enlisted process is alive, since the
// cluster is then running already.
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
