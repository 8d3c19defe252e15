package protocol

import (
	"time"

	"github.com/botnode/botnode/fsm"
)

// Unreachable records that a process answers nothing on its link, until Alive is called.
func (l *Leader) Unreachable(ref fsm.NodeRef) { l.unreachable[ref] = true }

// EarlierTermsEnded records the latest time at which a node can have sent a request for freshness that an earlier
// leader answered. The time is ignored if the cluster has been without a leader for long: links are then only just
// coming back, and their nodes get the usual time to ask.
func (l *Leader) EarlierTermsEnded(at Time) {
	if l.Established-at < 2*l.Timing.Fresh {
		l.earlierTermsEnd = min(at, l.Established)
	}
}

// silent reports whether a node has gone unanswered for so long that it can't be fresh any more.
func (l *Leader) silent(ref fsm.NodeRef, now Time) bool { return now > l.silentAfter(ref) }

// silentAfter returns when a node will count as silent. A node usually gets some extra time, in case its request is
// only late. An unreachable node doesn't: it counts as silent as soon as it can't be fresh any more.
func (l *Leader) silentAfter(ref fsm.NodeRef) Time {
	if l.unreachable[ref] {
		return max(l.answeredAt[ref], l.earlierTermsEnd, l.resumedAt) + l.Timing.Lapsed()
	}
	return l.unheardAfter(ref)
}

// unheardAfter returns when a node will have gone unanswered for Timing.Unheard. This leader doesn't know when an
// earlier leader last answered the node. But that was before this term was established, so the time counts from then at
// the earliest. If this leader's process was paused, the time counts from the end of the pause.
//
// A node's locks and the copies of its workers are never taken away before this time, even if the node is unreachable:
// the node needs time to stop them once it isn't fresh.
func (l *Leader) unheardAfter(ref fsm.NodeRef) Time {
	return l.lastAnswer(ref) + l.Timing.Unheard()
}

// lastAnswer returns the time from which a node's silence counts.
func (l *Leader) lastAnswer(ref fsm.NodeRef) Time {
	return max(l.answeredAt[ref], l.Established, l.resumedAt)
}

// A leader that has stalled within stallMemory waits starvedWait longer for a node that runs a worker.
const (
	stallMemory = time.Minute
	starvedWait = 10 * time.Second
)

// mayBeStarved reports whether a silent node may only lack processor time, as this one has lately. If all nodes do, a
// worker that moves is no better off, and has lost its memory and its open events.
func (l *Leader) mayBeStarved(ref fsm.NodeRef, now Time) bool {
	hasStalledLately := l.StalledAt != 0 && now-l.StalledAt < stallMemory
	return hasStalledLately && now <= l.unheardAfter(ref)+starvedWait
}

// ownLineWait is how much longer silent nodes keep their shards if the leader's own line may be slow, as a multiple of
// Timing.Fresh. Such a leader gives the leadership away within that time.
const ownLineWait = 3

// mayBeSilentByOwnLine reports whether a node has just fallen silent while most others are overdue too, although their
// links answer. This leader's line is then the likely cause. The node would be fresh under the next leader, and so be
// quicker than any that got its shards now.
func (l *Leader) mayBeSilentByOwnLine(now Time, s *fsm.State, owner fsm.NodeRef) bool {
	overdue := 0
	inTime := 0
	isOwnerOverdue := false
	for _, id := range s.Nodes() {
		n, _ := s.Node(id)
		ref := fsm.NodeRef{ID: id, Inc: n.Inc}
		unansweredFor := now - l.lastAnswer(ref)
		hasWaitedEnough := unansweredFor > l.Timing.Unheard()+ownLineWait*l.Timing.Fresh
		isGone := !n.Up || l.killed[ref] || l.unreachable[ref]
		if isGone || hasWaitedEnough || l.wasRefusedBefore(ref) {
			continue
		}
		if unansweredFor > l.Timing.Fresh/2 { // it asks five times per Timing.Fresh
			overdue++
			isOwnerOverdue = isOwnerOverdue || ref == owner
		} else {
			inTime++
		}
	}
	return isOwnerOverdue && overdue > inTime && !l.LeadsAlone
}

// Unheard reports whether a process has gone unanswered for so long that it has stopped acting. It
// goes by the time of the last Plan, which allows for pauses of this leader.
func (l *Leader) Unheard(ref fsm.NodeRef) bool { return l.plannedAt > l.unheardAfter(ref) }

// NextSilence returns the earliest moment after which a node that was live at the last Plan counts as silent, or limit
// if that is earlier.
func (l *Leader) NextSilence(limit Time) Time {
	for ref := range l.firstUp {
		limit = min(limit, l.silentAfter(ref))
	}
	return limit
}
