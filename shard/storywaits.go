package shard

import (
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/shard/protocol"
)

// This file records runs that take long or haven't begun, while they still run or wait, so that `botnode why` can tell
// of them before they end. Its functions are called in the dispatcher's loop.

const (
	// reviewEvery is how often the runs are looked at. A run that has lasted this long is recorded if it waits for a
	// rate limit.
	reviewEvery = 500 * time.Millisecond
	// longAfter is the time after which a run is recorded whatever it is doing, even if it hasn't begun.
	longAfter = time.Second
)

// addedEntry is an entry that this node is to run, with the time at which the node learned of it.
type addedEntry struct {
	key protocol.EntryKey
	at  protocol.Time
}

// runProgress is what was last recorded of a run in progress.
type runProgress struct {
	took     time.Duration
	waits    story.Wait
	requests int
}

// noteAdded keeps the new entries for review, and records the arrivals of timers and schedules.
func (d *dispatcher) noteAdded(added []*fsm.Entry) {
	if len(added) == 0 || !d.m.stories.on() {
		return
	}
	now := d.m.now()
	for _, e := range added {
		if e.Runner != d.m.o.Self {
			continue
		}
		d.added = append(d.added, addedEntry{protocol.EntryKey{Bot: e.Bot, Pos: e.Pos}, now})
		if timed(e) && e.Retries == 0 {
			d.m.stories.fired(e, d.m.generation())
		}
	}
}

// recordSlowRuns records the runs that have been running or waiting for long.
func (d *dispatcher) recordSlowRuns() {
	now := d.m.now()
	if now < d.reviewed+reviewEvery || !d.m.stories.on() {
		return
	}
	d.reviewed = now
	d.measureSkew()
	for _, x := range d.running {
		x.recordRunning()
	}
	for ; len(d.added) > 0 && d.added[0].at+longAfter <= now; d.added = d.added[1:] {
		for _, u := range d.lanes.Waiting(d.added[0].key) {
			d.recordWaiting(u)
		}
	}
}

// measureSkew notes how far the clock of the events' times (Options.Wall) is ahead of the machine's clock, or 0 if they
// nearly agree. Reading both clocks for each run would cost too much.
func (d *dispatcher) measureSkew() {
	before := time.Now()
	skew := d.m.o.Wall().Sub(before)
	if skew.Abs() <= time.Second+time.Since(before) { // the process may have stood still in between
		skew = 0
	}
	d.skew.Store(int64(skew))
}

// recordWaiting records a run that hasn't begun, and what it waits for.
func (d *dispatcher) recordWaiting(u protocol.WaitingRun) {
	run := story.Run{Handler: u.Handler, End: story.Queued, Began: d.m.o.Wall(), Behind: u.Behind}
	switch {
	case u.NeedsSlot:
		run.WaitsFor = story.ForPlace
	case u.Behind != 0:
		run.WaitsFor = story.ForLane
	}
	d.m.stories.ran(&queuedRun{entry: u.Entry, generation: d.lanes.Generation(), run: run}, nil)
}

// recordRunning records a run that has lasted long, and records it again when it has made progress. The intervals
// between those records grow, which bounds their number.
func (x *execution) recordRunning() {
	inv := x.unrecorded.Load()
	if inv == nil {
		return
	}
	took := time.Since(inv.since)
	shown := inv.story.progress
	if took < reviewEvery {
		return
	}
	if shown != nil && took < shown.took+shown.took/4 {
		return // too soon after the previous record
	}
	run := story.Run{End: story.Running}
	if inv.story.committing.Load() {
		run.WaitsFor = story.ForCommit
	}
	q := x.snapshot(inv, run)
	q.skipped = "" // the record of the run's end will have the reason
	now := runProgress{took, q.run.WaitsFor, len(q.run.Requests) + q.run.Omitted}
	if took < longAfter && now.waits != story.ForLimit {
		return
	}
	if shown == nil || shown.waits != now.waits || shown.requests != now.requests {
		inv.story.progress = new(now)
		// Queue this record only if the run's end hasn't been recorded meanwhile. Otherwise it would replace the record
		// of the end.
		x.d.m.stories.ran(&q, func() bool { return x.unrecorded.Load() == inv })
	}
}
