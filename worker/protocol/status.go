package protocol

import (
	"time"

	"github.com/botnode/botnode/fsm"
)

// status follows what the replicated state says of a copy, and remembers when that changed.
type status struct {
	// state is the copy's state at the last step, and since is when the copy reached it. While a lingering copy has
	// conversations, the field since is set to the time of each step, so that the drain timeout begins after them.
	state fsm.CopyState
	since Time

	// hasServed means that the copy is, or has been, allowed to run events. The next two fields are set from then on.
	hasServed bool
	// tookOverAt is when the copy began to serve, or finished loading if that was later.
	tookOverAt Time
	// takeoverPos is the journal's last position when it began to serve.
	takeoverPos uint64
}

// update takes the copy's record in the replicated state, and reports whether the copy begins to serve with it. lastPos
// is the journal's last position.
func (s *status) update(me *fsm.Copy, lastPos uint64, now Time) (tookOver bool) {
	if me.State != s.state {
		s.state = me.State
		s.since = now
	}
	if me.IsLoading {
		s.tookOverAt = now
	}
	if s.hasServed || !me.Serves() {
		return false
	}
	s.hasServed = true
	s.tookOverAt = now
	s.takeoverPos = lastPos
	return true
}

// hasServedFor reports whether the copy took over at least d ago.
func (s *status) hasServedFor(d time.Duration, now Time) bool {
	return s.hasServed && now-s.tookOverAt >= d
}

// cameBeforeTakeover reports whether an event was in the journal when the copy took over. An earlier copy may have
// begun such an event.
func (s *status) cameBeforeTakeover(pos uint64) bool { return pos <= s.takeoverPos }

func (s *status) isDraining() bool { return s.state == fsm.CopyDraining }
