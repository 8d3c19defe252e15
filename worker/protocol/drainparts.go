package protocol

import (
	"cmp"

	"github.com/botnode/botnode/fsm"
)

// If all parts of a spread bot end, none gets a successor before the last has ended. A part that halted earlier would
// miss more events. So a part whose drain is over tells the state, and takes events until all the others have done so.

// partsWait is what a copy remembers while it waits for the other parts.
type partsWait struct {
	hasBegun bool
	// since is when the copy began to wait for another part; 0 while it waits for none.
	since Time
	call  *Call
}

// awaitsOtherPart reports whether the copy goes on because the drain of another part isn't over.
func (l *lifecycle) awaitsOtherPart(v *view) bool {
	if l.copy.isChild() || !v.consumer.IsPart() || l.cursor.takesNoMore || !l.drain().hasTimeLeft() {
		return false
	}
	haltTogether := v.state.Allows(new(fsm.ReportDrained)) && v.state.AllPartsEnd(v.bot)
	return haltTogether && v.bot.AnyOtherPartWorks(l.Ref.Consumer)
}

// followOtherParts decides whether a waiting part could halt now, and tells the state. The part has had its time for
// timers and requests, so only the commands that it has taken since keep it.
func (l *lifecycle) followOtherParts(v *view, d drain, hasEvents bool) {
	s := &l.draining
	w := &s.parts
	if hasEvents || s.drainedAt == 0 {
		s.drainedAt = d.now
	}
	owesAnswer := l.copy.interactions.awaited.anyIsAboutToBeAnswered(d.now) && d.now-s.drainedAt < longestPause
	s.isOver = (!hasEvents && !owesAnswer) || d.hasTimedOut()
	if v.me.IsDrained != s.isOver && l.host.committed(w.call) {
		w.call = l.host.propose(&fsm.ReportDrained{ConsumerRef: l.Ref, ID: l.ID, IsDrained: s.isOver})
	}
	w.since = cmp.Or(w.since, d.now)
	if !l.awaitsOtherPart(v) {
		w.since = 0
	}
	s.waitsLong = w.since != 0 && l.host.due(w.since+youngFor)
}
