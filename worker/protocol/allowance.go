package protocol

import (
	"cmp"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
)

// A copy whose events run only once begins an event only if the replicated state allows that (fsm.Allowance). If the
// copy's node is lost, all allowed events count as begun. So the allowance should reach little further than the events
// that have really begun, and yet cost few commits.
//
// Events that are in time are allowed as they come: by the entry that commits them if this node has read them from
// Discord, and else by an fsm.Allow. A backlog is allowed a few events at a time.

const (
	// quickUse is the time within which a copy must have used up its allowance to get twice as many events next time.
	quickUse = 50 * time.Millisecond
	// longestUnused is how long allowed events may wait before the allowance is lowered.
	longestUnused = 100 * time.Millisecond
	// longestUnconfirmed is how long the next events of a backlog wait for the program to begin the previous ones.
	longestUnconfirmed = 250 * time.Millisecond
)

// allowance is a copy's side of its fsm.Allowance.
type allowance struct {
	// proposed is the last fsm.Allow's, and call is that proposal until it has committed.
	proposed fsm.Allowance
	call     *Call
	// committedAt is when the last fsm.Allow was seen to have committed.
	committedAt Time
	// lastBegun is the highest position of an event that has begun under the allowance.
	lastBegun uint64
	// window is how many positions the last fsm.Allow for a backlog has covered.
	window uint64
	// unusedSince is since when allowed events have been waiting; 0 while none do.
	unusedSince Time
	// awaitedBeginning is the position of the event whose beginning a backlog has last waited for.
	awaitedBeginning uint64
}

// covers reports whether an event may begin. recorded is the allowance in the state that this node has applied.
func (a *allowance) covers(recorded fsm.Allowance, pos uint64) bool {
	// A proposal that isn't applied yet may be about to lower the allowance.
	mayBeLowered := recorded.Seq != a.proposed.Seq && pos > a.proposed.UpTo
	return pos <= recorded.UpTo && !mayBeLowered
}

// nextWindow returns how many positions of a backlog to ask for. It follows the speed at which the copy begins events.
func (a *allowance) nextWindow(now Time) uint64 {
	if now-a.committedAt < quickUse {
		a.window *= 2
	} else {
		a.window /= 2
	}
	a.window = min(max(a.window, 1), maxOpen)
	return a.window
}

// isAllowed reports whether the event at a position may begin as far as the allowance of its owner goes, and else asks
// for that allowance. The owner is c, or the copy that has delegated the event to c.
func (c *WorkerCopy) isAllowed(v *view, pos uint64, isBacklog bool) bool {
	i := slices.IndexFunc(c.host.workers, func(other *WorkerCopy) bool { return other.ID == v.consumer.Owner(pos) })
	if i < 0 {
		return false
	}
	owner := c.host.workers[i]
	if !owner.needsAllowance(v.state) {
		return true
	}
	a := &owner.allowance
	record, _ := v.consumer.Copy(owner.ID)
	if a.covers(record.Allowance, pos) {
		a.lastBegun = max(a.lastBegun, pos)
		return true
	}
	if a.call == nil && (!isBacklog || !c.awaitsBeginning(a)) {
		window := uint64(PageSize)
		if isBacklog {
			window = a.nextWindow(c.now())
		}
		owner.proposeAllowance(max(pos+window-1, a.lastBegun))
	}
	return false
}

// awaitsBeginning reports whether the last event that c was sent under an allowance still waits inside the program. A
// node can send a backlog much faster than a busy program begins it.
func (c *WorkerCopy) awaitsBeginning(a *allowance) bool {
	e := c.events.at(a.lastBegun)
	if e == nil || !e.isRunning() || e.rerun.mayHaveBegun() || c.host.due(a.committedAt+longestUnconfirmed) {
		return false
	}
	c.allowance.awaitedBeginning = e.Pos
	return true
}

func (c *WorkerCopy) needsAllowance(state *fsm.State) bool {
	return c.runsEventsOnce() && state.Allows(fsm.KindAllow)
}

func (c *WorkerCopy) proposeAllowance(upTo uint64) {
	a := &c.allowance
	a.proposed = fsm.Allowance{Seq: a.proposed.Seq + 1, UpTo: upTo, IsLast: !c.isServing()}
	a.call = c.host.propose(&fsm.Allow{ConsumerRef: c.Ref, ID: c.ID, Allowance: a.proposed})
}

// closeAllowance is called when the copy begins to stop. Its last report may take long, and if the node were lost
// meanwhile, the events that have come since would count as begun.
func (c *WorkerCopy) closeAllowance() {
	if c.allowance.proposed.UpTo > 0 && c.shutdown.cause != causeRemoved {
		c.proposeAllowance(c.allowance.lastBegun)
	}
}

// followAllow notices when the last fsm.Allow has committed, and repeats it if it has failed.
func (c *WorkerCopy) followAllow(v *view) {
	a := &c.allowance
	if a.call == nil {
		return
	}
	if v.me.Allowance.Seq != a.proposed.Seq {
		c.host.committed(a.call)
		return
	}
	a.call = nil
	a.committedAt = c.now()
	a.unusedSince = 0
}

// lowerUnusedAllowance is called when the copy has taken all events that it can take for now.
func (c *WorkerCopy) lowerUnusedAllowance(v *view) {
	a := &c.allowance
	if a.call != nil {
		return
	}
	upTo := v.me.Allowance.UpTo
	if upTo > 0 && !c.runsEventsOnce() { // the program has asked for an event's key meanwhile
		c.proposeAllowance(0)
		return
	}
	if upTo <= max(c.cursor.read, a.lastBegun) {
		a.unusedSince = 0
		return
	}
	a.unusedSince = cmp.Or(a.unusedSince, c.now())
	if c.host.due(a.unusedSince + longestUnused) {
		c.proposeAllowance(a.lastBegun)
	}
}
