//go:build unix

package chaos

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/testkit/testworker"
)

// workerBooks record what the worker's processes have done, by their own account. A job is the work that one event asks
// of the worker.
type workerBooks struct {
	r        *run
	launches atomic.Uint64 // counts the processes, even those that have ended before they loaded
	deploys  sync.Map      // of each deploy's id to its deployment
	// slowRestarts counts the faults during which processes start slowly.
	slowRestarts atomic.Int32
	// asksForKeys brings reruns back without the judge's knowledge: a planted fault that must be found.
	asksForKeys atomic.Bool
	// ignores is another planted fault: it chooses events that reach no listener.
	ignores atomic.Pointer[func(*testworker.Event) bool]

	mu     sync.Mutex // guards what follows, and the fields of the runs
	starts []*workerStart
	runs   map[string][]*listenerRun // by job
	// newest has, for each guild, the index in starts of the newest process that has begun one of its jobs. A worker
	// without parts counts all jobs for the guild 0.
	newest    map[discord.Snowflake]int
	settings  []settingsPut
	variables []variableChange
	stops     []*workerStop
	slowTimes []span // in which a slow process was starting
	misses    []cacheMiss
	execs     map[uint64]*execRun // by execOrder.ID
	deadJobs  map[string]bool     // those that excuseDeadLetter has excused
}

// workerStart is a process that has loaded its files.
type workerStart struct {
	*testworker.Process
	launched, at  time.Time
	code          string
	deploy        uint64
	jobs          []string // the jobs that its state file had
	settings      string
	killed        bool      // by killPart, which may have killed its manager instead
	endedAt       time.Time // zero while it lives
	wasTerminated bool      // by a SIGTERM
}

func (s *workerStart) works() bool { return s.code == codeWorks || s.code == codeMigrates }

func (s *workerStart) mayHaveCrashed() bool { return s.killed || !s.works() }

// listenerRun is one run of a job. A time is zero if the run hasn't got that far.
type listenerRun struct {
	start               *workerStart
	guild               discord.Snowflake // as in workerBooks.newest
	key                 string            // of the event
	position            uint64            // of the event
	isAwaited           bool              // else the listener has returned at once, and left the job running
	began, saved, ended time.Time
	call                span // its call across shards
	callHasFailed       bool
	err                 error
}

// hasAnswered reports whether a run has made its requests, with or without success. Most listeners of a community save
// and request nothing.
func (run *listenerRun) hasAnswered() bool { return !run.saved.IsZero() && !run.ended.IsZero() }

func newWorkerBooks(r *run) *workerBooks {
	return &workerBooks{
		r: r, runs: map[string][]*listenerRun{}, newest: map[discord.Snowflake]int{}, deadJobs: map[string]bool{},
		execs: map[uint64]*execRun{},
	}
}

func (w *workerBooks) noteStart(p *workerProgram, settings string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	start := &workerStart{
		Process: p.Process, launched: p.launched, at: time.Now(), code: p.code, deploy: p.deploy, settings: settings,
		jobs: slices.Collect(maps.Keys(p.state.Keys)),
	}
	w.starts = append(w.starts, start)
	p.AfterEnd(func() {
		wasTerminated := p.Timeline().WasTerminated
		w.mu.Lock()
		defer w.mu.Unlock()
		start.endedAt = time.Now()
		start.wasTerminated = wasTerminated
	})
	w.r.o.logf("%7.1fs  the worker's process %d starts%s: release %d, which %s, in %s",
		w.r.since(time.Now()), len(w.starts), describePart(p.Process), p.Release, p.code, p.Dir)
}

func (w *workerBooks) noteSlowStart() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.slowTimes = append(w.slowTimes, span{time.Now(), time.Now().Add(2 * slowStart)})
}

func (w *workerBooks) noteRun(p *workerProgram, e *testworker.Event, job string, isAwaited bool) *listenerRun {
	var guild discord.Snowflake
	if w.r.o.parts {
		guild = w.guildOf(p, e)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	i := slices.IndexFunc(w.starts, func(s *workerStart) bool { return s.Process == p.Process })
	newest := w.newest[guild]
	if i < newest {
		w.r.violate("the worker's process %d begins %s after its successor %d has begun to work", i+1, job, newest+1)
	}
	w.newest[guild] = max(newest, i)
	run := &listenerRun{
		start: w.starts[i], guild: guild, key: e.Key, position: e.Position, isAwaited: isAwaited, began: time.Now(),
	}
	w.runs[job] = append(w.runs[job], run)
	return run
}

// noteCall makes a run's call across shards, and records its times.
func (w *workerBooks) noteCall(run *listenerRun, call func() bool) {
	w.mu.Lock()
	run.call.from = time.Now()
	w.mu.Unlock()
	hasSucceeded := call()
	w.mu.Lock()
	run.call.to = time.Now()
	run.callHasFailed = !hasSucceeded
	w.mu.Unlock()
	if hasSucceeded {
		w.r.did("call")
	} else {
		w.r.did("call-without-peer")
	}
}

func (w *workerBooks) noteSave(run *listenerRun) {
	w.mu.Lock()
	defer w.mu.Unlock()
	run.saved = time.Now()
}

func (w *workerBooks) noteEnd(run *listenerRun, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	run.ended = time.Now()
	run.err = err
}

// running returns the newest process that is alive, or nil.
func (w *workerBooks) running() *workerStart {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range slices.Backward(w.starts) {
		if s.Alive() {
			return s
		}
	}
	return nil
}

// signsOfLife are the moments at which a listener has ended, or a release that can't answer was started, and the times
// for which an operator has stopped the worker, or its own slow start has held it up.
func (w *workerBooks) signsOfLife() (moments []span) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, start := range w.starts {
		if !start.works() {
			moments = append(moments, span{start.at, start.at})
		}
	}
	for _, runs := range w.runs {
		for _, run := range runs {
			if run.hasAnswered() {
				moments = append(moments, span{run.ended, run.ended})
			}
		}
	}
	moments = append(moments, w.slowTimes...)
	for _, stop := range w.stops {
		moments = append(moments, stop.possible)
	}
	for _, x := range w.execs {
		if x.IsAlone {
			moments = append(moments, x.span)
		}
	}
	return moments
}

// hasGivenUp reports whether a listener of a job has ended with an error, which finishes its event, or whether the job
// is excused. w may be nil.
func (w *workerBooks) hasGivenUp(job string) bool {
	if w == nil {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.deadJobs[job] || slices.ContainsFunc(w.runs[job], func(run *listenerRun) bool { return run.err != nil })
}

// reportTime is generous for a worker's request and for the commit of the report that it was made.
const reportTime = second / 2

// wasInterruptedAtOnce reports whether a job has had only one run, and the node of that run may have died or fallen
// silent before it could report the job's first answer. w may be nil.
func (w *workerBooks) wasInterruptedAtOnce(job string) bool {
	if w == nil {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	runs := w.runs[job]
	if len(runs) != 1 || runs[0].saved.IsZero() || !runs[0].ended.IsZero() {
		return false
	}
	return runs[0].start.killed || w.r.mayInterruptWorker(span{runs[0].saved, runs[0].saved.Add(reportTime)})
}

// logRuns writes a job's runs to the test's log. w may be nil.
func (w *workerBooks) logRuns(job string) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, run := range w.runs[job] {
		w.r.o.logf("%7.1fs  process %d began %s; saved: %v, ended: %v, error: %v", w.r.since(run.began),
			slices.Index(w.starts, run.start)+1, job, !run.saved.IsZero(), !run.ended.IsZero(), run.err)
	}
}
