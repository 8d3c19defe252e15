package protocol

import (
	"cmp"
	"container/heap"
	"slices"

	"github.com/botnode/botnode/fsm"
)

// Run is one execution of one handler for a journal entry.
type Run struct {
	Entry   *fsm.Entry // as of the start of the run
	Handler string
	// Attempt counts the handler's attempts at the entry from 1, including those that died with their process.
	Attempt uint32
	// Excused is how many of the earlier attempts were not failures. The log also counts an attempt when the entry
	// moves to another runner, or stops running alone. Excused attempts don't count toward the handler's limit.
	Excused uint32
	// Promoted says that a person waits for a run behind this one.
	Promoted bool
	// Crowded says that the entry is an interaction of a guild that has very many.
	Crowded bool
	// Repeat says that an earlier run of the handler may have had an effect.
	Repeat bool
	// MarkedUntil is when the mark that the entry runs alone is removed, and must no longer be set. It is 0 if the
	// entry has no mark, or if the mark stays until the run ends.
	MarkedUntil Time
	// Hangs is set on a run that was given up although its handler hasn't returned.
	Hangs bool

	pending *pendingRun
	pool    *slotPool // the pool in which the run holds a slot
}

// phase is how far a pendingRun has come on this node.
type phase uint8

const (
	// waiting: the run may begin when its lane, its time and its handler's slots allow.
	waiting phase = iota
	// running: the run is executing on this node.
	running
	// passed: the run is over, and its acknowledgement is in flight. The acknowledgement depends on no reads and so
	// can't conflict. The lane goes on before the commit.
	passed
	// decided: the run is over, and the log has its outcome. The lane waits until this node has applied the outcome, so
	// that the next handler reads what this one wrote.
	decided
	// failed: the run is over, and a Fail has to be applied before it may begin again.
	failed
	// yielded: a Yield, which passes the entry to the shard's new owner, is in flight. The log refuses it only if the
	// entry has changed.
	yielded
)

// pendingRun is one handler that hasn't finished an entry yet. Each of its attempts is a Run.
type pendingRun struct {
	job     *job
	handler string
	phase   phase
	run     *Run // the present attempt, or nil

	lane          *lane // the lane that waits for it; nil once it has stepped aside
	asideFrom     *lane // the common lane that it stepped aside from
	blockingSince Time  // when its lane began to wait for it, or 0
	startedAt     Time  // when it began; 0 if it isn't running or has run for SlowAfter

	notBefore     Time   // the earliest time of the next attempt
	attempts      uint32 // finished attempts
	excused       uint32 // the finished attempts that were not failures
	promoted      bool   // an urgent run waits behind it
	everStarted   bool   // it has begun at least once on this node
	runnerChanged bool   // its entry's runner has changed since it began
	queued        bool   // listed as ready, or waiting for a slot
	gone          bool   // the entry no longer names the handler

	failure      *fsm.HandlerError // the failure to record in the log
	lastAttempt  bool              // the failure was that of the last attempt that the handler gets
	failProposed bool              // a Fail with the failure is in flight
}

// job is this node's scheduling state for an entry that some handler hasn't finished.
type job struct {
	entry        *fsm.Entry
	runs         []*pendingRun
	spare        []pendingRun // preallocated runs
	excused      uint32       // the entry's attempts that are known not to be failures
	failInFlight bool         // a Fail for this entry is in flight
	failQueued   bool         // listed in Lanes.failQueue
	clearAlone   bool         // the next Fail must record that the entry no longer runs alone
	suspect      bool         // listed among the suspects
	blamed       bool         // counted by Lanes.updateBlamed

	// lostRunners has a process for each of the entry's deaths that this node has seen the log count, unless the log
	// had recorded the end of that process. So it has at most entry.Deaths elements.
	lostRunners []fsm.NodeRef
}

// newJob returns the job of an entry, without runs. Most entries have one handler:
// its run is allocated with the job.
func newJob(e *fsm.Entry) *job {
	if n := len(e.Handlers); n != 1 {
		return &job{entry: e, runs: make([]*pendingRun, 0, n), spare: make([]pendingRun, n)}
	}
	one := new(struct {
		job
		first [1]pendingRun
		runs  [1]*pendingRun
	})
	one.entry = e
	one.job.runs = one.runs[:0]
	one.spare = one.first[:]
	return &one.job
}

// addRun adds the run of a handler.
func (j *job) addRun(handler string) *pendingRun {
	if len(j.spare) == 0 {
		j.spare = make([]pendingRun, 1)
	}
	t := &j.spare[0]
	j.spare = j.spare[1:]
	t.job = j
	t.handler = handler
	j.runs = append(j.runs, t)
	return t
}

func (j *job) compare(o *job) int {
	return cmp.Or(cmp.Compare(j.entry.Bot, o.entry.Bot), cmp.Compare(j.entry.Pos, o.entry.Pos))
}

// updateExcused updates j.excused after the entry has changed from was. Besides failures, the log counts two things as
// an attempt: a move to another runner, and the end of running alone.
func (j *job) updateExcused(was *fsm.Entry) {
	e := j.entry
	movedOrWasAlone := e.Runner != was.Runner || was.Alone
	if e.Attempts > was.Attempts && movedOrWasAlone {
		j.excused++
	}
	j.excused = min(max(j.excused, e.Deaths), e.Attempts)
}

func (j *job) find(handler string) *pendingRun {
	for _, t := range j.runs {
		if t.handler == handler {
			return t
		}
	}
	return nil
}

// needsFail reports whether the log needs a run's failure. The log keeps only the highest attempt count among the
// entry's handlers, and gives up on handlers that have had their last attempt.
func (t *pendingRun) needsFail() bool {
	if t.failure == nil {
		return false
	}
	return t.lastAttempt || t.attempts > t.job.entry.Attempts
}

// failureIsCounted reports whether a run has failed, and the entry's new count of attempts settles that failure: either
// the run's own Fail was proposed, or the count has become so high that the log doesn't need the failure any more.
func (t *pendingRun) failureIsCounted() bool {
	if t.phase != failed {
		return false
	}
	return t.failProposed || !t.needsFail()
}

// active reports whether a run is about to begin, is running, or has an outcome that this node hasn't applied yet.
func (t *pendingRun) active() bool { return t.queued || t.phase == running || t.phase == decided }

// resetAttempts discards the outcomes of earlier attempts, for example when another node was the runner in between:
// commands in flight may have been refused.
func (t *pendingRun) resetAttempts() {
	if t.phase != running {
		t.phase = waiting
	}
	if t.lane != nil {
		t.lane.past = 0
	}
	t.attempts = t.job.entry.Attempts
	t.excused = t.job.excused
	t.notBefore = 0
	t.failure = nil
	t.lastAttempt = false
	t.failProposed = false
}

// slotPool bounds the concurrent runs of one handler.
type slotPool struct {
	limit int
	used  int
	queue []*pendingRun // waiting runs, in the order in which they became ready
	full  bool          // listed in Lanes.fullPools
	// reserve has further slots, for urgent runs that find all slots of this pool taken. It may be nil.
	reserve *slotPool
}

// slotKey names a slotPool. A handler has one pool for interactions, and one for all other entries.
type slotKey struct {
	bot, handler string
	interactions bool
}

// shift removes and returns the first element of a list, and clears its slot for the garbage collector.
func shift[T any](list *[]T) T {
	var none T
	first := (*list)[0]
	(*list)[0] = none
	if len(*list) == 1 {
		*list = (*list)[:0] // reuse the capacity
	} else {
		*list = (*list)[1:]
	}
	return first
}

// delayHeap is a heap of runs that wait for a time, earliest first.
type delayHeap []delay

// delay is a run with a time: in a delayHeap the time at which the run may begin, in Lanes.watched the time since which
// it has blocked others.
type delay struct {
	t   *pendingRun
	at  Time
	seq uint64 // keeps the order of equal times
}

func (d delayHeap) Len() int { return len(d) }
func (d delayHeap) Less(i, j int) bool {
	if d[i].at != d[j].at {
		return d[i].at < d[j].at
	}
	return d[i].seq < d[j].seq
}
func (d delayHeap) Swap(i, j int) { d[i], d[j] = d[j], d[i] }

// Push implements heap.Interface.
func (d *delayHeap) Push(x any) { *d = append(*d, x.(delay)) }

// Pop implements heap.Interface.
func (d *delayHeap) Pop() any {
	last := (*d)[len(*d)-1]
	*d = slices.Delete(*d, len(*d)-1, len(*d))
	return last
}

var _ heap.Interface = (*delayHeap)(nil)
