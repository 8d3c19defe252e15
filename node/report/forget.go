package report

import (
	"time"

	"github.com/botnode/botnode/fsm"
)

// ForgetErrors drops the errors and stacks of all warnings up to a time: nothing tells which of them quote a user.
func (h *History) ForgetErrors(upTo time.Time) {
	h.Recorder.ForgetErrors(upTo.UnixMilli())
	h.merged.ForgetErrors(upTo.UnixMilli())
}

// erased returns the number of the last erasure, ordered with `botnode forget`, that this node has carried out.
func (h *History) erased() (n uint64) {
	h.State.View(func(s *fsm.State) { n = s.ErasedBy(h.Self.ID) })
	return n
}

// erasingAfter reports whether the state has an erasure with a higher number than n.
func (h *History) erasingAfter(n uint64) (yes bool) {
	h.State.View(func(s *fsm.State) { yes = s.LastErasure() > n })
	return yes
}
