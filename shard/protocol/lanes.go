package protocol

import (
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
)

// EntryKey names an entry of a bot's journal.
type EntryKey struct {
	Bot string
	Pos uint64
}

// Lanes decides which handlers may begin at which journal entries on this node. It mirrors all pending entries of the
// applied state, including those that other nodes run. One goroutine uses it.
//
// A run is one execution of one handler for one entry. An entry's runner is the process that is to run it. A lane is a
// queue of runs that keep their order, such as those of one channel.
//
// A run begins if and only if its entry's runner is this node, the run isn't running already, the runs before it in its
// lane are over or have stepped aside, and its handler has a slot left. A run steps aside when it fails or takes longer
// than SlowAfter: its lane goes on without it, and its further attempts block no other run.
type Lanes struct {
	// Self is this node's process.
	Self fsm.NodeRef
	// AloneFrom is how many runners must die while running an entry before that entry runs alone. A Fail records this
	// in the log first.
	AloneFrom uint32
	// SlowAfter is the longest that a run blocks the runs behind it.
	SlowAfter Time
	// Slots bounds the concurrent runs of one handler.
	Slots int
	// Order returns the order in which a handler wants an entry. Nil means OrderUsual.
	Order func(e *fsm.Entry, handler string) Order
	// Expired reports whether an entry has become useless to a handler. Such a run ends at once, so it may exceed
	// Slots. Nil means never.
	Expired func(e *fsm.Entry, handler string) bool
	// Urgent reports whether a person waits for an entry. Some of each handler's slots are kept for the runs of such
	// entries. Nil means never.
	Urgent func(e *fsm.Entry) bool
	// Harmless reports whether a handler can't crash the process, so that its entries are never suspects. Nil means
	// that every handler can.
	Harmless func(bot, handler string) bool
	// Linked reports whether another node's process is known to be alive. Nil means never.
	Linked func(process fsm.NodeRef) bool
	// CrashNamedSince reports whether a crash's output has named its run since an entry was read. Nil means never.
	CrashNamedSince func(e *fsm.Entry) bool

	generation uint64

	jobs      map[EntryKey]*job
	lanes     map[laneKey]*lane
	spare     []*lane       // empty lanes, kept for reuse
	queue     []*lane       // lanes to examine, in the order in which they changed
	laneless  []*pendingRun // runs without a lane to examine
	ready     []*pendingRun // runs that may begin, in order
	pools     map[slotKey]*slotPool
	fullPools []*slotPool // the pools that have runs waiting for a slot
	delayed   delayHeap   // runs that wait for a time
	delays    uint64      // counts the pushes to delayed, to keep the order of equal times
	watched   []delay     // runs that block others, and since when
	failQueue []*job      // jobs with a failure to record in the log
	promoted  []*Run      // see TakePromoted

	interactions map[guildKey]int // how many of the jobs are interactions, by guild

	leftovers  []*job // this node's entries in shards that have moved away
	nextSearch Time   // when findLeftovers is called next
	yieldAgain []*job // entries whose Yield has to be proposed once more

	running         int // the number of active runs
	crashCandidates int // runs active for less than SlowAfter, which may yet crash the process

	// suspects are entries that were pending at the deaths of too many runners, and so may have caused them. They run
	// alone.
	suspects    []*job
	blamedCount int         // entries to be run here whose runners have died at least AloneFrom times
	othersFirst bool        // a suspect has just run, so other ready runs go before the next suspect
	alone       *pendingRun // the run that executes alone, for at most SlowAfter
	// awaitedSuspect is the suspect for which this node waits to apply a command: the mark that it runs alone, or its
	// outcome. No run begins meanwhile. It is nil if there is no such suspect.
	awaitedSuspect *job
}

// NewLanes returns the lanes of a node that knows no entry yet.
func NewLanes(self fsm.NodeRef) *Lanes {
	l := &Lanes{Self: self, AloneFrom: 3, SlowAfter: time.Second, Slots: 1024, pools: make(map[slotKey]*slotPool)}
	l.clear()
	return l
}

func (l *Lanes) clear() {
	l.jobs = make(map[EntryKey]*job)
	l.lanes = make(map[laneKey]*lane)
	l.interactions = make(map[guildKey]int)
	l.queue = nil
	l.laneless = nil
	l.ready = nil
	l.delayed = nil
	l.failQueue = nil
	l.suspects = nil
	l.fullPools = nil
	l.awaitedSuspect = nil
	l.blamedCount = 0
	for _, p := range l.pools {
		p.queue = nil
		p.full = false
	}
}

// Generation returns the entries' generation, as set by the last Reset.
func (l *Lanes) Generation() uint64 { return l.generation }

// Len returns the number of pending entries, and how many runs are active on this node.
func (l *Lanes) Len() (left, running int) { return len(l.jobs), l.running }

// IsRunner reports whether this node is to run an entry, as far as the applied state shows.
func (l *Lanes) IsRunner(e EntryKey) bool {
	j := l.jobs[e]
	return j != nil && j.entry.Runner == l.Self
}

// Apply mirrors a log entry's changes to the journal. It returns the runs that must be cancelled because their entry
// is gone or has another runner.
func (l *Lanes) Apply(c fsm.Changes) (cancel []*Run) {
	for _, e := range c.Added {
		l.add(e)
	}
	for _, e := range c.Altered {
		if j := l.jobs[EntryKey{e.Bot, e.Pos}]; j != nil {
			cancel = append(cancel, l.update(j, e, false)...)
		}
	}
	for _, e := range c.Removed {
		if j := l.jobs[EntryKey{e.Bot, e.Pos}]; j != nil {
			cancel = append(cancel, l.remove(j)...)
		}
	}
	return cancel
}

// Reset replaces all entries, as after a restore. An active run continues if its entry remains and the generation is
// the same; in another generation its position may belong to another event. Reset returns the other active runs, to
// be cancelled.
func (l *Lanes) Reset(generation uint64, entries []*fsm.Entry) (cancel []*Run) {
	left := make(map[EntryKey]bool, len(entries))
	if generation == l.generation {
		for _, e := range entries {
			left[EntryKey{e.Bot, e.Pos}] = true
		}
	}
	var gone []*job
	for key, j := range l.jobs {
		if !left[key] {
			gone = append(gone, j)
		}
	}
	slices.SortFunc(gone, (*job).compare)
	for _, j := range gone {
		cancel = append(cancel, l.remove(j)...)
	}
	if generation != l.generation {
		l.clear()
	}
	l.generation = generation
	for _, e := range entries {
		if j := l.jobs[EntryKey{e.Bot, e.Pos}]; j != nil {
			cancel = append(cancel, l.update(j, e, true)...)
		} else {
			l.add(e)
		}
	}
	return cancel
}

func (l *Lanes) add(e *fsm.Entry) {
	key := EntryKey{e.Bot, e.Pos}
	if l.jobs[key] != nil {
		return
	}
	j := newJob(e)
	j.excused = min(e.Deaths, e.Attempts) // the entry doesn't tell whether its other attempts were failures
	l.jobs[key] = j
	l.countInteraction(e, 1)
	l.updateBlamed(j)
	for _, h := range e.Handlers {
		l.addPending(j, h, e.Attempts)
	}
}

// addPending adds a handler's run to an entry; count is the number of attempts so far.
func (l *Lanes) addPending(j *job, handler string, count uint32) {
	t := j.addRun(handler)
	t.attempts = count
	t.excused = min(count, j.excused)
	if ln := l.laneOf(j.entry, handler); ln != nil {
		ln.insert(t)
		l.promoteBlockers(t)
	}
	if j.entry.Runner == l.Self {
		l.markDirty(t)
	}
}

// markDirty queues a run, or its lane, to be examined, since the run may be able to begin.
func (l *Lanes) markDirty(t *pendingRun) {
	if t.lane != nil {
		l.wake(t.lane)
	} else {
		l.laneless = append(l.laneless, t)
	}
}

// remove forgets an entry that is no longer pending.
func (l *Lanes) remove(j *job) (cancel []*Run) {
	delete(l.jobs, EntryKey{j.entry.Bot, j.entry.Pos})
	l.countInteraction(j.entry, -1)
	for _, t := range j.runs {
		cancel = append(cancel, l.drop(t)...)
	}
	if l.awaitedSuspect == j {
		l.awaitedSuspect = nil
	}
	j.runs = nil
	l.updateBlamed(j)
	return cancel
}

// drop forgets a run whose handler the entry doesn't name any more.
func (l *Lanes) drop(t *pendingRun) (cancel []*Run) {
	t.gone = true
	l.leave(t)
	l.clearAside(t)
	if t.run != nil {
		cancel = []*Run{t.run}
	}
	return cancel
}

// update handles a changed entry, and returns the runs to cancel. unsure means that some changes may have been missed,
// so another node may have been the runner in between.
func (l *Lanes) update(j *job, e *fsm.Entry, unsure bool) (cancel []*Run) {
	was := j.entry
	j.entry = e
	l.countInteraction(was, -1) // an erasure may have changed the entry
	l.countInteraction(e, 1)
	j.updateExcused(was)
	j.noteLostRunner(was)
	l.updateBlamed(j)
	retried := was.Retries != e.Retries
	counted := was.Attempts != e.Attempts
	mayHaveMovedAndReturned := unsure && (retried || counted)
	moved := was.Runner != e.Runner || mayHaveMovedAndReturned
	kept := j.runs[:0]
	for _, t := range j.runs {
		if !slices.Contains(e.Handlers, t.handler) {
			cancel = append(cancel, l.drop(t)...)
			continue
		}
		kept = append(kept, t)
		// A Yield in flight is refused if the entry's counts have changed.
		yieldOutdated := t.phase == yielded && (retried || counted)
		switch {
		case moved, yieldOutdated:
			t.runnerChanged = true
			if t.run != nil && e.Runner != l.Self {
				cancel = append(cancel, t.run)
			}
			t.resetAttempts()
			if was.Runner == l.Self {
				l.wake(t.lane) // the lane may have counted the run as over
			}
		case retried && t.phase == failed:
			t.resetAttempts()
		case retried:
			t.attempts = min(t.attempts, e.Attempts)
			t.excused = min(t.excused, t.attempts)
		case counted && t.failureIsCounted():
			t.failApplied()
		default:
			continue
		}
		if e.Runner == l.Self {
			l.schedule(t)
		}
	}
	j.runs = kept
	if unsure && j.isYielded() { // the entry may have left and come back
		l.yieldAgain = append(l.yieldAgain, j)
	}
	for _, h := range e.Handlers {
		if j.find(h) == nil {
			l.addPending(j, h, 0) // an operator has retried its dead letter
		}
	}
	if moved || retried || counted {
		j.failInFlight = false
		l.queueFail(j)
	}
	if j == l.awaitedSuspect {
		l.awaitedSuspect = nil
	}
	// The end of a request may have set the mark again, or the handler for which the mark has stayed may be done.
	l.clearOverdueMark(j)
	return cancel
}
