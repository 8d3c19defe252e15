package protocol

import (
	"time"

	"github.com/botnode/botnode/fsm"
)

// candidate is a node to which something should move, provided that this stays so for a while.
type candidate struct {
	node  fsm.NodeRef
	since Time
	// after is the record of the earlier moves at the time since. inARow is how many of them prolong the wait.
	after  fsm.RecentMoves
	inARow uint64
}

// watch returns c if it still stands for node, and otherwise a candidate whose wait begins now. The earlier moves come
// from the state, because the leader that saw them may be the very node that keeps failing.
func (l *Leader) watch(c candidate, now Time, node fsm.NodeRef, earlier fsm.RecentMoves) candidate {
	if c.node == node && c.after == earlier {
		return c
	}
	c = candidate{node: node, since: now, after: earlier}
	if earlier.To.ID == node.ID && l.Wall-earlier.At < flapResetAfter.Milliseconds() {
		c.inARow = earlier.InARow
	}
	return c
}

// moves returns the record of the moves that includes the one to the candidate.
func (c *candidate) moves(wall int64) fsm.RecentMoves {
	return fsm.RecentMoves{To: c.node, At: wall, InARow: c.inARow + 1}
}

// planReturn begins a worker's fail-back once a preferred node has been able to start it for long enough. A fail-back
// is a restart, so it takes the owner's setting or a need.
func (l *Leader) planReturn(now Time, s *fsm.State, b *fsm.Bot, live map[string]liveNode) {
	to := s.ReturnTarget(b)
	if !isLive(live, to) || !live[to.ID].target {
		delete(l.returns, b.Name)
		return
	}
	home := l.watch(l.returns[b.Name], now, to, b.Home.Returns)
	l.returns[b.Name] = home
	due := home.since + returnWait(b, home.inARow)
	if l.hasBacklog(b) {
		due += longestBacklogWait
	}
	switch {
	case now < due:
	case b.Config.Failback || NeedOfHome(b, to.ID) != "":
		l.propose(now, s, "return "+b.Name, &fsm.ReturnWorker{Bot: b.Name, Returns: home.moves(l.Wall)})
	default:
		delete(l.returns, b.Name) // look again after another wait, since a need may become known later
	}
}

const (
	// BacklogAfter is how long an event must have waited for a worker to count as a backlog.
	BacklogAfter = 2 * time.Second
	// longestBacklogWait is how long a backlog delays a fail-back, since a busy bot may always have one.
	longestBacklogWait = 10 * time.Minute
)

// hasBacklog reports whether events wait for a worker that serves. A restart would make them later still.
func (l *Leader) hasBacklog(b *fsm.Bot) (has bool) {
	b.WorkerConsumers(func(c *fsm.Consumer) {
		if active, serves := c.Active(); !serves || active.IsManager {
			return
		}
		for oldest := range b.RetainedFrom(c.Read + 1) {
			has = has || l.Wall-oldest.At >= BacklogAfter.Milliseconds()
			break
		}
	})
	return has
}

func returnWait(b *fsm.Bot, inARow uint64) time.Duration {
	shortest := time.Duration(max(b.Config.FailbackAfterMS, 0)) * time.Millisecond
	return shortest << min(inARow, maxFailbackDoublings)
}

// LongestReturnWait returns how long a leader may still wait before it begins a worker's fail-back.
func LongestReturnWait(b *fsm.Bot, now time.Time) time.Duration {
	last := b.Home.Returns
	if doubled := returnWait(b, last.InARow); now.Sub(time.UnixMilli(last.At)) < flapResetAfter+doubled {
		return doubled
	}
	return returnWait(b, 0)
}
