package protocol

import (
	"time"

	"github.com/botnode/botnode/fsm"
)

// ackAfter is how long a copy collects progress before it reports. The report then goes with the next entry of the log.
const ackAfter = 20 * time.Millisecond

// reports keeps track of what a copy has yet to tell the cluster: its progress (fsm.Ack) and its state.
type reports struct {
	counters fsm.Counters

	// progressChanged asks for a lazy report, which costs no entry of the log of its own.
	progressChanged bool
	// lazyAt is when the next lazy report is due; 0 while there is nothing to report.
	lazyAt  Time
	lazyAck *Call
	// passedReportAt is when a part may next report that it has only passed over the events of other parts.
	passedReportAt Time

	// progressIsAwaited asks for a report at once, because another copy waits for it, or a crash must not lose it.
	progressIsAwaited bool
	urgentAck         *Call

	// wantedState is the latest state that the copy has proposed for itself, and stateCall that proposal.
	wantedState fsm.CopyState
	stateCall   *Call
}

// raiseState proposes a command that moves the copy to a state, unless that or a later one has been proposed before.
func (r *reports) raiseState(h *Host, state fsm.CopyState, cmd fsm.Command) {
	if state <= r.wantedState {
		return
	}
	h.cancel(r.stateCall)
	r.wantedState = state
	r.progressIsAwaited = true
	r.stateCall = h.propose(cmd)
}

// send proposes the reports that are due. progress returns the copy's current progress.
func (r *reports) send(h *Host, progress func() *fsm.Ack) {
	r.sendUrgent(h, progress)
	r.sendLazy(h, progress)
}

// sendUrgent waits until the copy's proposed state is committed, since the progress belongs to that state.
func (r *reports) sendUrgent(h *Host, progress func() *fsm.Ack) {
	if !h.committed(r.stateCall) || r.urgentAck.pending() {
		return
	}
	if r.urgentAck.failed() {
		r.progressChanged = true
	}
	r.urgentAck = nil
	if r.progressIsAwaited {
		r.progressIsAwaited = false
		r.urgentAck = h.propose(progress())
	}
}

// sendLazy has at most one report under way at a time.
func (r *reports) sendLazy(h *Host, progress func() *fsm.Ack) {
	if r.lazyAck.pending() {
		return
	}
	if r.lazyAck.failed() {
		r.progressChanged = true
	}
	r.lazyAck = nil
	if !r.progressChanged {
		return
	}
	if r.lazyAt == 0 {
		r.lazyAt = h.at.Now + ackAfter
	}
	if h.due(r.lazyAt) {
		r.progressChanged = false
		r.lazyAt = 0
		r.lazyAck = &Call{}
		h.emit(Propose{Call: r.lazyAck, Cmd: progress(), Lazy: true})
	}
}

// cancel gives up the reports that are under way. A copy that stops sends a last report instead.
func (r *reports) cancel(h *Host) { h.cancel(r.lazyAck, r.urgentAck, r.stateCall) }
