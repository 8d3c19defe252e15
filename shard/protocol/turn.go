package protocol

import (
	"cmp"
	"container/heap"
	"slices"

	"github.com/botnode/botnode/fsm"
)

// Turn is one handler's run at a journal entry.
type Turn struct {
	Entry   *fsm.Entry // as of the start of the turn
	Handler string
	// Attempt counts the handler's attempts at the entry from 1, including those that died with their process.
	Attempt uint32
	// Excused is how many of the earlier attempts were no failures: the entry has moved to another runner, or has
	// stopped running alone. They don't count toward the handler's limit.
	Excused uint32
	// Hurried says that a person waits for a turn behind this one.
	Hurried bool
	// Repeat says that an earlier turn of the handler may have had an effect.
	Repeat bool
	// Hangs is set on a turn that was given up although its handler hasn't returned.
	Hangs bool

	of *want
	at *places // where it has its place
}

// phase is what this node knows of a handler that an entry still names.
type phase uint8

const (
	// waiting: it may begin when its lane, its time and its handler's places allow.
	waiting phase = iota
	// running: it is running on this node.
	running
	// passed: over, with an acknowledgement in flight that depends on no reads and so can't conflict. The lane goes
	// on before the commit.
	passed
	// decided: over, and the log has its outcome. The lane waits until this node has applied that, so that the next
	// handler reads what this one wrote.
	decided
	// failed: over, and a Fail has to be applied before it may begin again.
	failed
)

// want is a pending turn: a handler that an entry still names.
type want struct {
	job     *job
	handler string
	phase   phase
	run     *Turn // while it runs

	lane  *lane // the lane that waits for it; nil once it has stepped aside
	aside *lane // the common lane that it stepped aside from
	since Time  // when its lane began to wait for it, or 0
	begun Time  // when it began; 0 if it isn't running or has run for Aside

	notBefore Time
	count     uint32 // finished attempts
	excused   uint32 // those of them that were no failures
	hurried   bool   // an urgent turn waits behind it
	began     bool   // it has begun at least once on this node
	left      bool   // its entry's runner has changed since it began
	queued    bool   // listed as ready, or waiting for a place
	gone      bool   // the entry no longer names the handler

	failure *fsm.HandlerError // the failure to record in the log
	spent   bool              // that was the last attempt
	told    bool              // a Fail with the failure is in flight
}

// job is an entry that handlers still want.
type job struct {
	entry    *fsm.Entry
	turns    []*want
	spare    []want // preallocated turns
	excused  uint32 // the entry's attempts that are known to be no failures
	telling  bool   // a Fail for this entry is in flight
	listed   bool   // listed in Lanes.telling
	released bool   // the next Fail must record that it no longer runs alone
	suspect  bool   // listed among the suspects
	blamed   bool   // counted by Lanes.blame
}

// newJob returns the job of an entry, without turns. Most entries have one handler:
// its turn is allocated with the job.
func newJob(e *fsm.Entry) *job {
	if n := len(e.Handlers); n != 1 {
		return &job{entry: e, turns: make([]*want, 0, n), spare: make([]want, n)}
	}
	one := new(struct {
		job
		first [1]want
		turns [1]*want
	})
	one.entry, one.job.turns, one.spare = e, one.turns[:0], one.first[:]
	return &one.job
}

// want adds the turn of a handler.
func (j *job) want(handler string) *want {
	if len(j.spare) == 0 {
		j.spare = make([]want, 1)
	}
	t := &j.spare[0]
	j.spare = j.spare[1:]
	t.job, t.handler = j, handler
	j.turns = append(j.turns, t)
	return t
}

func (j *job) compare(o *job) int {
	return cmp.Or(cmp.Compare(j.entry.Bot, o.entry.Bot), cmp.Compare(j.entry.Pos, o.entry.Pos))
}

// excuse updates excused after a change of the entry. The log counts a move to another runner as an attempt, and
// also the end of running alone.
func (j *job) excuse(was *fsm.Entry) {
	e := j.entry
	if e.Attempts > was.Attempts && (e.Runner != was.Runner || was.Alone) {
		j.excused++
	}
	j.excused = min(max(j.excused, e.Deaths), e.Attempts)
}

func (j *job) find(handler string) *want {
	for _, t := range j.turns {
		if t.handler == handler {
			return t
		}
	}
	return nil
}

// untold reports whether the log needs a turn's failure. The log keeps only the highest attempt count among the
// entry's handlers, and gives up on handlers that have had their last attempt.
func (t *want) untold() bool {
	return t.failure != nil && (t.spent || t.count > t.job.entry.Attempts)
}

// active reports whether a turn is about to begin, is running, or has an outcome that this node hasn't applied yet.
func (t *want) active() bool { return t.queued || t.phase == running || t.phase == decided }

// forget discards the outcomes of earlier attempts, for example when another node was the runner in between: commands
// in flight may have been refused.
func (t *want) forget() {
	if t.phase != running {
		t.phase = waiting
	}
	if t.lane != nil {
		t.lane.past = 0
	}
	t.count, t.excused, t.notBefore = t.job.entry.Attempts, t.job.excused, 0
	t.failure, t.spent, t.told = nil, false, false
}

// places bounds the concurrent turns of one handler.
type places struct {
	limit int
	used  int
	queue []*want // waiting turns, in the order in which they became ready
	full  bool    // listed in Lanes.crowded
	// reserve has further places, for urgent turns that find these taken. It may be nil.
	reserve *places
}

type placesKey struct {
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

// delayed is a heap of turns that wait for a time, earliest first.
type delayed []delay

type delay struct {
	t   *want
	at  Time
	seq uint64 // keeps the order of equal times
}

func (d delayed) Len() int { return len(d) }
func (d delayed) Less(i, j int) bool {
	return d[i].at < d[j].at || d[i].at == d[j].at && d[i].seq < d[j].seq
}
func (d delayed) Swap(i, j int) { d[i], d[j] = d[j], d[i] }

// Push implements heap.Interface.
func (d *delayed) Push(x any) { *d = append(*d, x.(delay)) }

// Pop implements heap.Interface.
func (d *delayed) Pop() any {
	last := (*d)[len(*d)-1]
	*d = slices.Delete(*d, len(*d)-1, len(*d))
	return last
}

var _ heap.Interface = (*delayed)(nil)
