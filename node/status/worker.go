package status

import (
	"cmp"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/restartstep"
	"github.com/botnode/botnode/fsm"
)

const (
	// crashWindow is for how long a crash counts as recent.
	crashWindow = 5 * time.Minute
	// replaceGrace is how long a planned hand-over may leave a bot without an active copy.
	replaceGrace = time.Minute
)

// Workers describes the bots' workers: the programs in other languages that botnode runs. The replicated state has no
// times, so Workers remembers when this node saw each crash, and when it last saw an active copy (a process of the
// worker). The zero value is ready for use, and safe for concurrent use.
type Workers struct {
	mu   sync.Mutex // guards seen
	seen map[string]*workerHistory
}

// workerHistory is what a node has seen of one worker.
type workerHistory struct {
	crashes uint64      // Consumer.ProgramCrashes at the last call of note
	lost    uint64      // the count of Consumer.LostCopies at the last call of note
	started uint64      // Consumer.Started at the last call of note
	crashed []time.Time // when the recent crashes were seen
	// served is when a copy was last seen active, or the worker stopped. It is zero after a crash or a loss.
	served time.Time
	// parts has the history of each part of the worker, by the name of its consumer.
	parts map[string]*workerHistory
	// crashesOfParts is the sum of the parts' Consumer.ProgramCrashes at the last call of Observe.
	crashesOfParts uint64
}

// noteIn updates a history, which may be nil, with a consumer's present state.
func noteIn(past *workerHistory, c *fsm.Consumer, now time.Time) *workerHistory {
	if past == nil || c.ProgramCrashes() < past.crashes { // a restore turns the count back
		past = newHistory(c)
	}
	past.note(c, now)
	return past
}

func newHistory(c *fsm.Consumer) *workerHistory {
	return &workerHistory{crashes: c.ProgramCrashes(), lost: c.LostCopies.Count, started: c.Started}
}

// note updates the history with the worker's present state.
func (p *workerHistory) note(c *fsm.Consumer, now time.Time) {
	for range min(c.ProgramCrashes()-p.crashes, fsm.MaxCopies) {
		p.crashed = append(p.crashed, now)
		p.served = time.Time{}
	}
	if c.LostCopies.Count > p.lost {
		p.served = time.Time{}
	}
	if c.Started > p.started { // the crashes were those of a version that is replaced now
		p.crashed = nil
	}
	p.crashes = c.ProgramCrashes()
	p.lost = c.LostCopies.Count
	p.started = c.Started
	p.crashed = slices.DeleteFunc(p.crashed, func(at time.Time) bool { return now.Sub(at) > crashWindow })
	_, active := c.Loaded()
	hasEndedAsPlanned := !active && !p.served.IsZero()
	if c.Stop.InForce || hasEndedAsPlanned { // earlier crashes aren't why the worker has no process
		p.crashed = nil
	}
	if active || c.Stop.InForce {
		p.served = now
	}
}

// state returns the worker's state, one of the api.Worker constants. Call note first.
func (p *workerHistory) state(c *fsm.Consumer, now time.Time) string {
	has := func(from, to fsm.CopyState) bool {
		return slices.ContainsFunc(c.Copies, func(cp fsm.Copy) bool { return cp.State >= from && cp.State <= to })
	}
	switch _, hasLoaded := c.Loaded(); {
	case c.Stop.InForce:
		return api.WorkerStopped
	case hasLoaded:
		return api.WorkerActive
	case has(fsm.CopyStarting, fsm.CopyStopping) && now.Sub(p.served) < replaceGrace:
		return api.WorkerReplacing
	case has(fsm.CopyStarting, fsm.CopyActive):
		return api.WorkerStarting
	}
	return api.WorkerDown
}

// Observe describes a bot's worker, or returns nil if the bot has none. Call it about once a second. live is false
// while the node still replays its log. The crashes that it sees then are old, and aren't remembered as recent.
func (ws *Workers) Observe(s *fsm.State, b *fsm.Bot, now time.Time, live bool) *api.Worker {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	c, found := b.Consumer(fsm.WorkerConsumer)
	if !found {
		delete(ws.seen, b.Name)
		return nil
	}
	whole, _ := b.WholeWorker()
	crashesOfParts := whole.ProgramCrashes() - c.ProgramCrashes()
	past := ws.seen[b.Name]
	if past != nil && crashesOfParts < past.crashesOfParts {
		// The main consumer has taken over the counts of removed parts, which are no new crashes.
		past.crashes += past.crashesOfParts - crashesOfParts
	}
	past = noteIn(past, &c, now)
	past.crashesOfParts = crashesOfParts
	if ws.seen == nil {
		ws.seen = make(map[string]*workerHistory)
	}
	if live {
		ws.seen[b.Name] = past
	}
	w := describeWorker(s, b, &whole, now)
	w.State = past.state(&c, now)
	w.RecentCrashes = len(past.crashed)
	describeParts(w, b, past, now)
	describeBacklog(w, s, b)
	if e, isAlone := b.LoneExec(); isAlone && !c.Stop.InForce {
		past.served = now // the start that follows is a planned one
		describeExec(w, e)
	}
	if w.State == api.WorkerDown && awaitsDeploy(b, &whole) {
		w.State = api.WorkerWaiting
	}
	return w
}

// describeExec says that a worker is stopped for an operator's command, which is no problem.
func describeExec(w *api.Worker, e fsm.Exec) {
	w.State = api.WorkerReplacing
	w.Restart = &api.RestartStep{Step: api.StepExec, For: e.Node.ID}
	if e.Mode == fsm.ExecMigration {
		w.Restart.Step = api.StepMigrating
	}
}

// describeWorker returns what the replicated state says of a worker.
func describeWorker(s *fsm.State, b *fsm.Bot, c *fsm.Consumer, now time.Time) *api.Worker {
	w := &api.Worker{
		Bot: b.Name, Copies: []api.WorkerCopy{}, Intents: c.Intents,
		Version: c.Version, Started: c.Started, Failed: c.Failed, Crashes: c.ProgramCrashes(), Why: c.LastCrash(),
		LostProcesses: c.LostCopies.Count, WhyIsLoss: c.LostCopies.IsLast,
		Lost: c.Lost, Stale: c.Stale, Thrown: c.Thrown, Late: c.Late, TimedOut: c.TimedOut, Deferred: b.Deferred,
		Interrupted: b.Interrupted, Superseded: b.Superseded,
	}
	active, hasActive := c.Active()
	w.Home = describeHome(s, b, &active, now)
	if hasActive {
		w.Node = active.Node.ID
		w.Where = active.Where
		w.Handover = handover(&active)
	}
	b.WorkerConsumers(func(consumer *fsm.Consumer) {
		for _, cp := range consumer.Copies {
			if _, isShown := c.Copy(cp.ID); isShown {
				w.Copies = append(w.Copies, describeCopy(s, b, &cp))
				w.Copies[len(w.Copies)-1].Part = consumer.Shards.String()
			}
		}
	})
	describeFiles(w, b)
	describeStop(w, s, b, c, now)
	describeAutoRestarts(w, b, now)
	w.BeforeFirstLogin = !c.Begun && c.Supervisor == 0 && !b.HasParts()
	w.NoFallback = b.NoFallback(s.Rules)
	w.Overlap, w.OverlapWhy = overlap(c)
	w.OverlapUnsafe = c.UnsafeOverlap()
	w.Restart = restartstep.Of(b, now)
	if c.Begun && len(b.PartsInUse()) == 0 {
		w.Unfinished = uint64(len(c.Open)) + b.LastPos - c.Read
		w.OldestMS = ageAfter(b, c.Watermark(), now)
		w.WaitingMS = ageAfter(b, c.Read, now)
	}
	return w
}

func describeCopy(s *fsm.State, b *fsm.Bot, cp *fsm.Copy) api.WorkerCopy {
	release, _ := b.Releases.Get(cp.Release)
	out := api.WorkerCopy{
		ID: strconv.FormatUint(cp.ID, 16), Node: cp.Node.ID, Where: cp.Where, State: cp.State.String(),
		Standby: cp.Standby && cp.State < fsm.CopyActive, Crashed: cp.Crashed,
		Release: cp.Release, Commit: release.Commit,
		StateFile: cp.Findings.StateFile, Cache: cp.Findings.Cache,
		Database: cp.Findings.Database, Job: cp.Findings.Job,
	}
	if cp.State == fsm.CopyDraining {
		out.Lingers = cp.Lingers
	}
	out.Obstacle, out.ObstacleWhy = obstacle(s, b, cp)
	return out
}

// overlap says how far a new process may run beside the copy that it replaces, and why. It goes by the active copy. If
// there is none, it goes by the ending copy with the highest hazard.
func overlap(c *fsm.Consumer) (how, why string) {
	cp, found := c.Active()
	for _, other := range c.Copies {
		stricter := cp.State != fsm.CopyActive && other.Hazard.Level >= cp.Hazard.Level
		if other.State > fsm.CopyActive && stricter && other.Parent == 0 {
			cp = other
			found = true
		}
	}
	switch {
	case !found:
		return "", ""
	case cp.Exclusive:
		return api.OverlapNone, "worker_overlap is off"
	case cp.Hazard.Level == fsm.HazardExclusive:
		return api.OverlapNone, cp.Hazard.Why
	case cp.Hazard.Level == fsm.HazardReads:
		return api.OverlapStart, cp.Hazard.Why
	}
	return api.OverlapFull, cmp.Or(cp.Hazard.Why, "worker_overlap is on")
}

// handover names a job or a port that a copy gives up when its successor starts beside it.
func handover(cp *fsm.Copy) string {
	if cp.Overlaps() && cp.Findings.Job != "" {
		return "the program " + cp.Findings.Job
	}
	return cp.Handover
}

// ageAfter returns the age in milliseconds of the journal's first event after a position, or 0 if there is none.
func ageAfter(b *fsm.Bot, pos uint64, now time.Time) int64 {
	for e := range b.RetainedFrom(pos + 1) {
		return max(0, now.UnixMilli()-e.At)
	}
	return 0
}
