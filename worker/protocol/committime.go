package protocol

import "time"

// commitTimeLasts is for how long the duration of a commit is taken to say something about the next one.
const commitTimeLasts = 5 * time.Second

// commitTimer measures how long a host's proposals take, one at a time. It uses the host's own time alone, so that a
// difference between two nodes' clocks doesn't pass for a slow commit.
type commitTimer struct {
	// call is the proposal or Sync that is being timed, or nil.
	call       *Call
	proposedAt Time
	// took is the duration of the last timed proposal, which has ended at endedAt.
	took    time.Duration
	endedAt Time
}

// start times the first proposal among the actions of a step, unless an earlier one is still pending.
func (t *commitTimer) start(now Time, actions []Action) {
	for _, action := range actions {
		if p, isProposal := action.(Propose); isProposal && t.call == nil {
			t.call = p.Call
			t.proposedAt = now
		}
	}
}

// timeLeaderIfUnknown gives the timer something to measure if the host hasn't proposed lately. A Sync needs the same
// round trips as a commit, and writes nothing.
func (h *Host) timeLeaderIfUnknown() {
	t := &h.commitTimer
	if t.call != nil || (t.endedAt != 0 && h.at.Now-t.endedAt < commitTimeLasts) {
		return
	}
	t.call = &Call{}
	t.proposedAt = h.at.Now
	h.emit(Sync{Call: t.call, Within: answerWindow})
}

// noteEnd notices the end of the timed proposal.
func (t *commitTimer) noteEnd(now Time) {
	if t.call != nil && !t.call.pending() {
		t.call = nil
		t.took = now - t.proposedAt
		t.endedAt = now
	}
}

// estimate returns how long a commit takes at present, or 0 if the host hasn't proposed lately.
func (t *commitTimer) estimate(now Time) (took time.Duration) {
	if now-t.endedAt < commitTimeLasts {
		took = t.took
	}
	if t.call != nil {
		took = max(took, now-t.proposedAt)
	}
	return took
}
