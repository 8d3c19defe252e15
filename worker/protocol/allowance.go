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
// Discord, and else by an fsm.Allow. A backlog is allowed a few events at a time, unless commits are very slow.

const (
	// shortestQuickUse and longestQuickUse bound allowance.quickUse.
	shortestQuickUse = 50 * time.Millisecond
	longestQuickUse  = time.Second
	// longestUnconfirmed is how long the next events of a backlog wait for the program to begin the previous ones.
	longestUnconfirmed = 250 * time.Millisecond
)

// allowance is a copy's side of its fsm.Allowance.
type allowance struct {
	// proposed is the last fsm.Allow's, and call is that proposal until it has committed.
	proposed fsm.Allowance
	call     *Call
	// proposedAt is when the last fsm.Allow was proposed, and committedAt when the last one was seen to have committed.
	proposedAt, committedAt Time
	// commitTook is how long that has taken.
	commitTook time.Duration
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

// quickUse returns the time within which a copy must have used up its allowance to get twice as many events next time.
// No event begins while the next allowance commits. So on a slow line an allowance has to last longer than its commit,
// or the copy would wait most of the time, and fall ever further behind.
func (a *allowance) quickUse() time.Duration {
	return min(max(2*a.commitTook-shortestQuickUse, shortestQuickUse), longestQuickUse)
}

// wasUsedQuickly is called when the last allowance is used up.
func (a *allowance) wasUsedQuickly(now Time) bool { return now-a.committedAt < a.quickUse() }

// nextWindow returns how many positions of a backlog to ask for. It follows the speed at which the copy begins events.
func (a *allowance) nextWindow(now Time) uint64 {
	if a.wasUsedQuickly(now) {
		a.window *= 2
	} else {
		a.window /= 2
	}
	a.window = min(max(a.window, 1), maxOpen)
	return a.window
}

// isAllowed reports whether the event at a position may begin as far as the allowance of its owner goes, and else asks
// for that allowance. The owner is this copy, or the one that has delegated the event to it.
func (d *delivery) isAllowed(v *view, pos uint64, isBacklog bool) bool {
	i := slices.IndexFunc(d.host.workers, func(other *WorkerCopy) bool { return other.ID == v.consumer.Owner(pos) })
	if i < 0 {
		return false
	}
	owner := d.host.workers[i]
	if !owner.runsEventsOnce() {
		return true
	}
	a := &owner.delivery.allowance
	record, _ := v.consumer.Copy(owner.ID)
	if a.covers(record.Allowance, pos) {
		a.lastBegun = max(a.lastBegun, pos)
		owner.delivery.keepLargeAllowance(record.Allowance.UpTo)
		return true
	}
	if a.call == nil && (!isBacklog || !d.awaitsBeginning(a)) {
		window := uint64(PageSize)
		if isBacklog {
			window = a.nextWindow(d.now())
		}
		if owner.delivery.needsLargeAllowance(max(a.commitTook, d.host.commitTimer.estimate(d.now()))) {
			window = max(window, PageSize)
		}
		if window >= PageSize && a.commitTook > usualCommit && a.wasUsedQuickly(d.now()) {
			// More than a page may come during a slow commit. As many as wait now will come during the next one.
			waiting := v.bot.LastPos + 1 - pos
			window = min(max(window, 2*waiting), maxOpen)
		}
		owner.delivery.proposeAllowance(max(pos+window-1, a.lastBegun))
	}
	return false
}

// needsLargeAllowance reports whether commits that take so long would by themselves make events late. No event begins
// while an allowance is lowered and raised again, so with small allowances the backlog would keep growing.
//
// It reports false while the copy is paused: its node may be about to lose it, and with it all allowed events.
func (d *delivery) needsLargeAllowance(commitTakes time.Duration) bool {
	return commitTakes >= lateAfter && d.copy.supervisor.isFresh(d.host.at)
}

// keepLargeAllowance is called when an event begins. While Allows are slow, that keeps the allowance from being
// lowered. It is proposed again now and then, which holds no event up, and shows whether they still are slow.
func (d *delivery) keepLargeAllowance(upTo uint64) {
	a := &d.allowance
	if !d.needsLargeAllowance(a.commitTook) {
		return
	}
	a.unusedSince = 0
	if a.call == nil && d.now() >= a.committedAt+commitTimeLasts {
		d.proposeAllowance(upTo)
	}
}

// awaitsBeginning reports whether the last event that was sent under an allowance still waits inside the program. A
// node can send a backlog much faster than a busy program begins it.
func (d *delivery) awaitsBeginning(a *allowance) bool {
	e := d.events.at(a.lastBegun)
	if e == nil || !e.isRunning() || e.rerun.mayHaveBegun() || d.host.due(a.committedAt+longestUnconfirmed) {
		return false
	}
	d.allowance.awaitedBeginning = e.Pos
	return true
}

func (d *delivery) proposeAllowance(upTo uint64) {
	a := &d.allowance
	a.proposed = fsm.Allowance{Seq: a.proposed.Seq + 1, UpTo: upTo, IsLast: !d.isServing()}
	a.proposedAt = d.now()
	a.call = d.host.propose(&fsm.Allow{ConsumerRef: d.Ref, ID: d.ID, Allowance: a.proposed})
}

// closeAllowance is called when the copy begins to stop. Its last report may take long, and if the node were lost
// meanwhile, the events that have come since would count as begun.
func (d *delivery) closeAllowance() {
	if d.allowance.proposed.UpTo > 0 && d.shutdown.cause != causeRemoved {
		d.proposeAllowance(d.allowance.lastBegun)
	}
}

// followAllow notices when the last fsm.Allow has committed, and repeats it if it has failed.
func (d *delivery) followAllow(v *view) {
	a := &d.allowance
	if a.call == nil {
		return
	}
	if v.me.Allowance.Seq != a.proposed.Seq {
		d.host.committed(a.call)
		return
	}
	a.call = nil
	a.committedAt = d.now()
	a.commitTook = a.committedAt - a.proposedAt
	a.unusedSince = 0
}

// lowerUnusedAllowance is called when the copy has taken all events that it can take for now.
func (d *delivery) lowerUnusedAllowance(v *view) {
	a := &d.allowance
	if a.call != nil {
		return
	}
	upTo := v.me.Allowance.UpTo
	if upTo > 0 && !d.copy.runsEventsOnce() { // the program has asked for an event's key meanwhile
		d.proposeAllowance(0)
		return
	}
	if upTo <= max(d.cursor.read, a.lastBegun) {
		a.unusedSince = 0
		return
	}
	a.unusedSince = cmp.Or(a.unusedSince, d.now())
	if d.host.due(a.unusedSince + 2*a.quickUse()) {
		d.proposeAllowance(a.lastBegun)
	}
}
