package consensus

import (
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/base/pause"
)

const (
	// A round trip is slow if it takes longer than the heartbeat timeout divided by slowShare.
	slowShare = 4
	// A leader's line counts as slow after at least slowTrips slow round trips in a row, which have gone on for at
	// least slowHeartbeats heartbeat timeouts. A pause of a process makes only one round trip slow.
	slowTrips      = 3
	slowHeartbeats = 2
)

// slowStreak counts the slow round trips to one follower since the last quick one.
type slowStreak struct {
	wasQuick    bool // the last round trip was quick
	trips       int
	first, last time.Time // when the first and the last of them ended
}

// note records a round trip that has just ended. Only a heartbeat can prolong a streak: any other request may also be
// slow because of its size or the follower's disk.
func (s *slowStreak) note(isSlow, wasHeartbeat bool) {
	if !isSlow {
		*s = slowStreak{wasQuick: true}
		return
	}
	s.wasQuick = false
	if !wasHeartbeat {
		return
	}
	s.last = time.Now()
	if s.trips == 0 {
		s.first = s.last
	}
	s.trips++
}

// IsLineSlow reports, on the leader, whether the last round trips to a follower were slow.
func (r *Raft) IsLineSlow(id string) bool { return r.Progress()[id].slow.trips >= slowTrips }

// watchLine gives the leadership away if this node's line to the others is slow. Raft keeps such a leader as long as
// its heartbeats get through, and the whole cluster would be as slow as that one line.
//
// The leader can't know whether the others reach each other any faster. So the time that it waits doubles with each
// attempt, until it finds its line quick again. That keeps the leadership from circling if all lines are slow.
func (r *Raft) watchLine() {
	shortest := slowHeartbeats * r.opts.Timeouts.Heartbeat
	patience := shortest
	var tried time.Time
	// The checks come with those of watchStalls, so that an idle node wakes no more often.
	pause.Every(r.ctx, r.opts.StallTimeout/stallSteps, func(time.Time) {
		slow, quick, voters := r.countLines(patience)
		if 2*(quick+1) > voters {
			patience = shortest
		}
		othersAreMajority := 2*slow > voters
		if !othersAreMajority || time.Since(tried) < patience {
			return
		}
		r.log.Warn("the leader's round trips to the other nodes are slow; transferring the leadership",
			zap.String("code", "leader_line_slow"), zap.Duration("over", r.wire.slowTrip))
		if err := r.TransferLeadership(r.ctx, ""); err != nil {
			r.log.Warn("leadership transfer failed", zap.Error(err))
		}
		tried = time.Now()
		patience *= 2
	})
}

// countLines returns how many other voters this node has reached slowly for the given time, and how many quickly. Both
// are 0 unless this node leads, or while it sends a snapshot or a large entry, which fills any line.
func (r *Raft) countLines(during time.Duration) (slow, quick, voters int) {
	all := r.Progress()
	if all == nil {
		return 0, 0, len(r.Servers())
	}
	isFilled := false
	for _, s := range r.Servers() {
		p := all[s.ID]
		isFilled = isFilled || p.receivesMuch(r.opts.RPCTimeout)
		if !s.Voter {
			continue
		}
		voters++
		if time.Since(p.Answered) > slowHeartbeats*r.opts.Timeouts.Heartbeat {
			continue
		}
		switch {
		case p.slow.wasQuick:
			quick++
		case p.slow.trips >= slowTrips && p.slow.last.Sub(p.slow.first) >= during:
			slow++
		}
	}
	if isFilled {
		return 0, 0, voters
	}
	return slow, quick, voters
}
