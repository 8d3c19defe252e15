package protocol

import (
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
)

// EntryKey names an entry.
type EntryKey struct {
	Bot string
	Pos uint64
}

// Lanes decides which handlers may begin at which journal entries on this node. It mirrors all pending entries of the
// applied state, including those that other nodes run. One goroutine uses it.
//
// A turn begins iff its entry's runner is this node, it isn't running, the turns before it in its lane are over or
// have stepped aside, and its handler has a place left. A turn steps aside when it fails or takes longer than Aside:
// its lane goes on, and its further attempts block no other turn.
type Lanes struct {
	// Self is this node's process.
	Self fsm.NodeRef
	// AloneFrom is how many runners must die while running an entry before that entry runs alone. A Fail records this
	// in the log first.
	AloneFrom uint32
	// Aside is the longest that a turn blocks the turns behind it.
	Aside Time
	// Places bounds the concurrent turns of one handler.
	Places int
	// Order returns the order in which a handler wants an entry. Nil means OrderUsual.
	Order func(e *fsm.Entry, handler string) Order
	// Worthless reports whether an entry has become useless to a handler. Such a turn ends at once, so it may exceed
	// Places. Nil means never.
	Worthless func(e *fsm.Entry, handler string) bool
	// Urgent reports whether a person waits for an entry. Some of each handler's places are kept for such turns. Nil
	// means never.
	Urgent func(e *fsm.Entry) bool
	// Harmless reports whether a handler can't end its process, so that its entries are never suspects. Nil means that
	// any can.
	Harmless func(bot, handler string) bool

	generation uint64

	jobs    map[EntryKey]*job
	lanes   map[laneKey]*lane
	spare   []*lane // empty lanes, kept for reuse
	queue   []*lane // lanes to examine, in the order in which they changed
	loose   []*want // turns without a lane to examine
	ready   []*want // turns that may begin, in order
	places  map[placesKey]*places
	crowded []*places // places with waiting turns
	delayed delayed   // turns that wait for a time
	delays  uint64
	watched []delay // turns that block others, and since when
	telling []*job  // jobs with a failure to record in the log
	hurried []*Turn // see Hurried

	running int
	busy    int // turns running for less than Aside, which may yet crash the process

	// suspects are entries that have outlived too many runners. They run alone.
	suspects []*job
	blamed   int   // entries to be run here that have outlived AloneFrom runners
	others   bool  // a suspect has just run, so other ready turns go before the next suspect
	alone    *want // the turn that runs alone, for at most Aside
	// awaited is the suspect whose record or outcome is in flight to the log, or nil. No turn begins meanwhile.
	awaited *job
}

// NewLanes returns the lanes of a node that knows no entry yet.
func NewLanes(self fsm.NodeRef) *Lanes {
	l := &Lanes{Self: self, AloneFrom: 3, Aside: time.Second, Places: 1024, places: make(map[placesKey]*places)}
	l.clear()
	return l
}

func (l *Lanes) clear() {
	l.jobs, l.lanes = make(map[EntryKey]*job), make(map[laneKey]*lane)
	l.queue, l.loose, l.ready, l.delayed, l.telling, l.suspects = nil, nil, nil, nil, nil, nil
	l.crowded, l.awaited, l.blamed = nil, nil, 0
	for _, p := range l.places {
		p.queue, p.full = nil, false
	}
}

// Generation returns the entries' generation, as set by the last Reset.
func (l *Lanes) Generation() uint64 { return l.generation }

// Len returns the number of entries that are left, and how many turns run here.
func (l *Lanes) Len() (left, running int) { return len(l.jobs), l.running }

// Runs reports whether this node is to run an entry, as far as it knows.
func (l *Lanes) Runs(e EntryKey) bool {
	j := l.jobs[e]
	return j != nil && j.entry.Runner == l.Self
}

// Apply mirrors a log entry's changes to the journal. It returns the turns that must be cancelled because their entry
// is gone or has another runner.
func (l *Lanes) Apply(c fsm.Changes) (cancel []*Turn) {
	for _, e := range c.Added {
		l.add(e)
	}
	for _, e := range c.Altered {
		if j := l.jobs[EntryKey{e.Bot, e.Pos}]; j != nil {
			cancel = append(cancel, l.alter(j, e, false)...)
		}
	}
	for _, e := range c.Removed {
		if j := l.jobs[EntryKey{e.Bot, e.Pos}]; j != nil {
			cancel = append(cancel, l.remove(j)...)
		}
	}
	return cancel
}

// Reset replaces all entries, as after a restore. A running turn continues if its entry remains and the generation is
// the same; in another generation its position may belong to another event. Reset returns the other running turns, to
// be cancelled.
func (l *Lanes) Reset(generation uint64, entries []*fsm.Entry) (cancel []*Turn) {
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
			cancel = append(cancel, l.alter(j, e, true)...)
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
	j.excused = min(e.Deaths, e.Attempts) // of the other attempts it isn't known
	l.jobs[key] = j
	l.blame(j)
	for _, h := range e.Handlers {
		l.join(j, h, e.Attempts)
	}
}

// join adds a handler's turn to an entry; count is the number of attempts so far.
func (l *Lanes) join(j *job, handler string, count uint32) {
	t := j.want(handler)
	t.count, t.excused = count, min(count, j.excused)
	if ln := l.laneOf(j.entry, handler); ln != nil {
		ln.enter(t)
		l.hurryBefore(t)
	}
	if j.entry.Runner == l.Self {
		l.stir(t)
	}
}

// stir queues a turn, or its lane, to be examined, since the turn may be able to begin.
func (l *Lanes) stir(t *want) {
	if t.lane != nil {
		l.wake(t.lane)
	} else {
		l.loose = append(l.loose, t)
	}
}

// remove forgets an entry that is no longer pending.
func (l *Lanes) remove(j *job) (cancel []*Turn) {
	delete(l.jobs, EntryKey{j.entry.Bot, j.entry.Pos})
	for _, t := range j.turns {
		cancel = append(cancel, l.drop(t)...)
	}
	if l.awaited == j {
		l.awaited = nil
	}
	j.turns = nil
	l.blame(j)
	return cancel
}

// drop forgets a turn whose handler the entry doesn't name any more.
func (l *Lanes) drop(t *want) (cancel []*Turn) {
	t.gone = true
	l.leave(t)
	l.back(t)
	if t.run != nil {
		cancel = []*Turn{t.run}
	}
	return cancel
}

// alter handles a changed entry. unsure means that some changes may have been missed, so another node may have been
// the runner in between.
func (l *Lanes) alter(j *job, e *fsm.Entry, unsure bool) (cancel []*Turn) {
	was := j.entry
	j.entry = e
	j.excuse(was)
	l.blame(j)
	retried, counted := was.Retries != e.Retries, was.Attempts != e.Attempts
	moved := was.Runner != e.Runner || unsure && (retried || counted)
	kept := j.turns[:0]
	for _, t := range j.turns {
		if !slices.Contains(e.Handlers, t.handler) {
			cancel = append(cancel, l.drop(t)...)
			continue
		}
		kept = append(kept, t)
		switch {
		case moved:
			if t.left = true; t.run != nil && e.Runner != l.Self {
				cancel = append(cancel, t.run)
			}
			t.forget()
			if was.Runner == l.Self {
				l.wake(t.lane) // the lane may have counted the turn as over
			}
		case retried && t.phase == failed:
			t.forget()
		case retried:
			t.count = min(t.count, e.Attempts)
			t.excused = min(t.excused, t.count)
		case counted && t.phase == failed && (t.told || !t.untold()):
			t.heard()
		default:
			continue
		}
		if e.Runner == l.Self {
			l.later(t)
		}
	}
	j.turns = kept
	for _, h := range e.Handlers {
		if j.find(h) == nil {
			l.join(j, h, 0) // an operator has retried its dead letter
		}
	}
	if moved || retried || counted {
		j.telling = false
		l.list(j)
	}
	if j == l.awaited {
		l.awaited = nil
	}
	return cancel
}
