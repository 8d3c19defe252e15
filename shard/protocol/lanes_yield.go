package protocol

import (
	"slices"

	"github.com/botnode/botnode/fsm"
)

// An entry is an event in the journal, and its Runner is the node that has to run its handlers. When a shard moves, its
// unfinished entries stay with the old owner. Some of them, the leftovers, may wait there for long, for example behind
// a slow entry in a strict lane, a queue that keeps its order at any price. The old owner "yields" such an entry: it
// passes the entry to the new owner. A job is this node's state for one entry, with one run for each handler.

// Yields returns the commands that pass this node's waiting entries to the new owners of their shards, after those
// shards have moved. Such an entry doesn't begin on this node until the applied state shows a change of it. Call Yields
// before Next.
func (l *Lanes) Yields(now Time, s *fsm.State) (yields []*fsm.Yield) {
	if now >= l.nextSearch {
		l.nextSearch = now + l.SlowAfter
		l.findLeftovers(s)
	}
	for _, j := range l.yieldAgain { // the entries whose Yield has to be proposed once more
		if j.isYielded() {
			yields = append(yields, j.yield())
		}
	}
	l.yieldAgain = nil
	l.leftovers = slices.DeleteFunc(l.leftovers, func(j *job) bool {
		e := j.entry
		if !l.mayPassOn(j) {
			return true
		}
		busy := slices.ContainsFunc(j.runs, func(t *pendingRun) bool { return t.phase != waiting })
		// An entry stays while a handler is at work on it, while it runs alone as the suspect of a crash or is about
		// to, and while the report of a failure is on its way.
		if busy || e.Alone || j == l.awaitedSuspect || j.failInFlight {
			return false // look again at the next call
		}
		if s.MayYield(e) {
			yields = append(yields, j.yield())
		}
		return true
	})
	return yields
}

// mayPassOn is false for an entry that has moved, is finished, or stays here.
func (l *Lanes) mayPassOn(j *job) bool {
	return len(j.runs) > 0 && !slices.ContainsFunc(j.runs, waitsBriefly) && j.entry.Runner == l.Self
}

// waitsBriefly reports whether a run is in a lane that isn't strict, and so waits for no run longer than SlowAfter.
// Such a run isn't yielded. Every node keeps the same lanes, and the new owner has gone on without this run by now, or
// may do so before the Yield arrives.
func waitsBriefly(t *pendingRun) bool { return t.lane != nil && !t.lane.key.order.strict }

// findLeftovers lists this node's entries in shards that have moved away. It leaves out those that stay here, which may
// be a whole backlog: while it sorts the list, the node begins no handler and applies no command.
func (l *Lanes) findLeftovers(s *fsm.State) {
	l.leftovers = nil
	moved := func(sh fsm.Shard) bool { return sh.Owner != l.Self && sh.RunBy(l.Self) > 0 }
	hasMoved := func(bot string) bool { return slices.ContainsFunc(s.Bot(bot).Shards(), moved) }
	if len(l.jobs) == 0 || !slices.ContainsFunc(s.BotNames(), hasMoved) {
		return
	}
	for _, j := range l.jobs {
		if l.mayPassOn(j) && s.MayYield(j.entry) {
			l.leftovers = append(l.leftovers, j)
		}
	}
	slices.SortFunc(l.leftovers, (*job).compare)
}

// isYielded reports whether a Yield of the entry is in flight.
func (j *job) isYielded() bool { return len(j.runs) > 0 && j.runs[0].phase == yielded }

// yield marks an entry's runs as yielded, and returns the command that passes the entry on.
func (j *job) yield() *fsm.Yield {
	e := j.entry
	y := &fsm.Yield{Bot: e.Bot, Shard: e.Shard, Pos: e.Pos, Runner: e.Runner, Attempts: e.Attempts, Retries: e.Retries}
	for _, t := range j.runs {
		t.phase = yielded
		y.Begun = y.Begun || t.everStarted
	}
	return y
}
