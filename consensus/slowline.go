package consensus

import (
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/base/pause"
)

const (
	// A round trip or an append is slow if it takes longer than the heartbeat timeout divided by slowShare.
	slowShare = 4
	// A line or a disk counts as slow after at least slowTrips slow round trips or appends in a row, which have gone on
	// for at least slowHeartbeats heartbeat timeouts. A pause of a process or a disk makes only one of them slow.
	slowTrips      = 3
	slowHeartbeats = 2
)

func (t Timeouts) slowTrip() time.Duration { return t.Heartbeat / slowShare }
func (t Timeouts) slowFor() time.Duration  { return slowHeartbeats * t.Heartbeat }

// slowLine returns the round trip above which a follower's line counts as slow. With more than three voters the limit
// is lower, because the leader has to ask a majority before it answers a follower (see Vouched). That answer then takes
// up to three round trips, and a follower that gets it too late stops acting.
func (w *wire) slowLine() time.Duration {
	if w.hasManyVoters.Load() {
		return w.slowTrip * 2 / 3
	}
	return w.slowTrip
}

// slowStreak counts the slow round trips or appends since the last quick one.
type slowStreak struct {
	wasQuick    bool // the last one was quick
	trips       int
	first, last time.Time // when the first and the last of them ended; last outlasts the streak
}

// note records a round trip or an append that has just ended. Unless counts is true, it may be slow for another reason
// than the one that is being watched, and so doesn't prolong the streak.
func (s *slowStreak) note(isSlow, counts bool) {
	if !isSlow {
		*s = slowStreak{wasQuick: true, last: s.last}
		return
	}
	s.wasQuick = false
	if !counts {
		return
	}
	s.last = time.Now()
	if s.trips == 0 {
		s.first = s.last
	}
	s.trips++
}

func (s *slowStreak) hasLasted(d time.Duration) bool {
	return s.trips >= slowTrips && s.last.Sub(s.first) >= d
}

// IsSlow reports, on the leader, whether a follower's line or disk has been slow lately. Such a node would give the
// leadership away again.
func (r *Raft) IsSlow(id string) bool {
	p := r.Progress()[id]
	return p.slow.hasLasted(0) || p.slowAppends.hasLasted(0)
}

// watchSlowness gives the leadership away if this node's disk or its line to the others is slow. Raft keeps such a
// leader as long as its heartbeats get through, and the whole cluster would be as slow as that one disk or line.
//
// The leader can't know whether the others reach each other any faster. So the time that it waits doubles with each
// attempt, until it finds its line and its disk quick again. That keeps the leadership from circling if all are slow.
func (r *Raft) watchSlowness() {
	shortest := r.opts.Timeouts.slowFor()
	patience := shortest
	var tried time.Time
	// The checks come with those of watchStalls, so that an idle node wakes no more often.
	pause.Every(r.ctx, r.opts.StallTimeout/stallSteps, func(time.Time) {
		slow, quick, voters := r.countLines(patience)
		r.wire.hasManyVoters.Store(voters > 3)
		disk := r.disk.state(patience)
		if 2*(quick+1) > voters && disk.WasQuick {
			patience = shortest
		}
		switch {
		case time.Since(tried) < patience:
			return
		case 2*slow > voters:
			r.log.Warn("the leader's round trips to the other nodes are slow; transferring the leadership",
				zap.String("code", "leader_line_slow"), zap.Duration("over", r.wire.slowLine()))
		// An election that needs the vote of a node with a slow disk takes seconds, and so would each commit after it.
		case disk.IsSlow && r.othersAreMajority(r.appendsQuickly):
			r.log.Warn("the leader's disk is slow, and those of the other nodes aren't; transferring the leadership",
				zap.String("code", "leader_disk_slow"), zap.Duration("write", disk.Took))
		default:
			return
		}
		if err := r.TransferLeadership(r.ctx, ""); err != nil {
			r.log.Warn("leadership transfer failed", zap.Error(err))
		}
		tried = time.Now()
		patience *= 2
	})
}

// appendsQuickly reports whether a follower has lately had no slow append, and isn't in the middle of one.
func (r *Raft) appendsQuickly(p Progress) bool {
	hasStayedQuick := p.slowAppends.wasQuick && time.Since(p.slowAppends.last) > r.opts.Timeouts.slowFor()
	return hasStayedQuick && p.unansweredFor() <= r.wire.slowTrip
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
		if !r.answers(p) {
			continue
		}
		switch {
		case p.slow.wasQuick:
			quick++
		case p.slow.hasLasted(during):
			slow++
		}
	}
	if isFilled {
		return 0, 0, voters
	}
	return slow, quick, voters
}
