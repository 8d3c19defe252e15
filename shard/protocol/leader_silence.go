package protocol

import "github.com/botnode/botnode/fsm"

// Unreachable records that a process answers nothing on its link, until Lives is called.
func (l *Leader) Unreachable(ref fsm.NodeRef) { l.unreachable[ref] = true }

// EarlierTermsEnded records a time after which no request was sent that an earlier leader answered. After a long time
// without a leader it is ignored: links are then only just coming back, and their nodes get the usual time to ask.
func (l *Leader) EarlierTermsEnded(at Time) {
	if l.Established-at < 2*l.Timing.Fresh {
		l.earlier = min(at, l.Established)
	}
}

// silent reports whether a node has gone unanswered for so long that it can't be fresh any more.
func (l *Leader) silent(ref fsm.NodeRef, now Time) bool { return now > l.silentAfter(ref) }

// silentAfter returns when a node will count as silent. An earlier leader's answers count as given at this leader's
// Barrier, since that leader verified itself before then. A pause of this leader doesn't count as silence of the nodes.
//
// A node that is also unreachable isn't merely late, so it gets only the time for which it may still be fresh.
func (l *Leader) silentAfter(ref fsm.NodeRef) Time {
	since := max(l.answered[ref], l.resumed)
	if l.unreachable[ref] {
		return max(since, l.earlier) + l.Timing.Lapsed()
	}
	return max(since, l.Established) + l.Timing.Unheard()
}

// NextSilence returns the last moment up to limit before a node of the last Plan counts as silent.
func (l *Leader) NextSilence(limit Time) Time {
	for ref := range l.firstUp {
		limit = min(limit, l.silentAfter(ref))
	}
	return limit
}
