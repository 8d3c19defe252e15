package shard

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/shard/protocol"
)

// Waits of the dispatcher.
const (
	handlerGrace       = 5 * time.Second        // between a handler's deadline and its abandonment
	stopGrace          = 3 * time.Second        // the same, for a node that is stopping
	failBackoff        = 100 * time.Millisecond // first backoff of a handler without a policy
	backoffFactor      = 100                    // ratio of the longest backoff to the first
	maxConflictRetries = 200                    // roughly what fits into a handler's timeout
)

// dispatchInput is a message to the dispatcher's loop. Only one of its kinds is set.
type dispatchInput struct {
	changes  *fsm.Changes
	index    uint64        // index of the log entry that made the changes
	restored bool          // a snapshot has replaced the state
	granted  *fsm.ShardRef // a shard without an owner loop has changed
	ended    *runReport
	returned *protocol.Run // a run that was abandoned as hanging and has now returned
	retry    *pendingAck
	active   chan<- []*execution // gets the runs in progress
}

// pendingAck is an acknowledgement whose outcome is unknown.
type pendingAck struct {
	entry protocol.EntryKey
	cmd   []byte
	at    protocol.Time
}

// dispatcher starts handlers for the journal entries that this node runs. Its loop passes the changes of the applied
// state and the ends of runs to protocol.Lanes, and starts the runs that Lanes allows.
type dispatcher struct {
	m              *Manager
	mail           *mailbox[dispatchInput]
	lanes          *protocol.Lanes
	running        map[*protocol.Run]*execution
	retries        []pendingAck
	grace          time.Duration // handlerGrace, except in tests
	rebuiltAtIndex uint64        // the log index at which the lanes were last rebuilt
	queue          runQueue
	acks           ackBatch
	timers, crowds *mailbox[*execution] // see startPaced
	wg             sync.WaitGroup
	idle           idleExecutors
	finishing      atomic.Bool  // see FinishRuns
	deferredAcks   atomic.Int64 // acknowledgements that were held back and have no outcome yet

	added    []addedEntry  // oldest first; see recordSlowRuns
	reviewed protocol.Time // when recordSlowRuns last looked
	skew     atomic.Int64  // see measureSkew

	mu          sync.Mutex // guards what follows
	left, inUse int        // the figures of Manager.Handling
}

func newDispatcher(m *Manager) *dispatcher {
	d := &dispatcher{
		m: m, mail: newMailbox[dispatchInput](), lanes: protocol.NewLanes(m.o.Self),
		running: make(map[*protocol.Run]*execution), grace: handlerGrace,
		timers: newMailbox[*execution](), crowds: newMailbox[*execution](),
	}
	d.queue.wakeExecutor = func() { d.execute(nil) }
	d.queue.wakeLoop = func() {
		d.proposeAcks()
		d.mail.notify()
	}
	d.lanes.Order = func(e *fsm.Entry, handler string) protocol.Order { return m.policyFor(e, handler).Order }
	d.lanes.Harmless = func(bot, handler string) bool { return m.policy(bot, handler).Harmless }
	d.lanes.Linked = m.o.Linked
	d.lanes.CrashNamedSince = m.crashes.namedSince
	d.lanes.Expired = d.expired
	d.lanes.Urgent = m.urgent
	return d
}

// age is the time since an entry was read from Discord.
func (m *Manager) age(e *fsm.Entry) time.Duration { return m.o.Wall().Sub(time.UnixMilli(e.At)) }

// expired reports whether an interaction is too old for Discord to accept an answer. Its run then ends at once.
func (d *dispatcher) expired(e *fsm.Entry, handler string) bool {
	if e.Type != discord.EventInteractionCreate {
		return false
	}
	if e.MayHaveRun() {
		return false // an earlier attempt may have deferred its answer, which gives it more time
	}
	window := d.m.policyFor(e, handler).Window
	return window > 0 && d.m.age(e) > window
}

// Handling returns how many entries are left in the journal, and how many this
// node is handling.
func (m *Manager) Handling() (left, running int) {
	m.disp.mu.Lock()
	defer m.disp.mu.Unlock()
	return m.disp.left, m.disp.inUse
}

// run is the dispatcher's loop. It returns when the manager stops.
func (d *dispatcher) run() {
	d.wg.Go(func() { d.startPaced(d.timers, timersAtOnce) })
	d.wg.Go(func() { d.startPaced(d.crowds, 1) })
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		timer.Reset(d.wait())
		select {
		case <-d.m.ctx.Done():
			d.shutdown()
			d.proposeAcks()
			d.flushAcks()
			return
		case <-d.mail.wake:
		case <-timer.C:
		}
		// Check whether the node is fresh (a leader has answered it recently) before taking the mail. If it is fresh,
		// the mail then includes every change by which the node has lost entries while it was out of contact.
		fresh := d.m.Fresh()
		for _, in := range d.mail.take() {
			d.handleInput(in)
		}
		d.proposeAcks() // the run queue may never be empty
		for _, t := range d.lanes.TakePromoted() {
			if x := d.running[t]; x != nil {
				x.promote()
				d.startQueued(x)
			}
		}
		d.retryDue()
		if fresh {
			d.startReady()
		}
		d.recordSlowRuns()
		d.mu.Lock()
		d.left, d.inUse = d.lanes.Len()
		d.mu.Unlock()
	}
}

// wait returns how long the loop may sleep if no mail comes.
func (d *dispatcher) wait() time.Duration {
	wait := pause.Next(time.Second)
	now := d.m.now()
	if at, ok := d.lanes.Deadline(); ok && d.m.Fresh() { // nothing begins while the node isn't fresh
		wait = min(wait, at-now)
	}
	if len(d.running) > 0 && d.m.stories.on() {
		wait = min(wait, d.reviewed+reviewEvery-now)
	}
	if len(d.retries) > 0 {
		wait = min(wait, d.retries[0].at-now)
	}
	return max(wait, 0)
}

// shutdown cancels the active runs and waits for them, but only for stopGrace: a handler that ignores its context
// must not keep the process alive.
func (d *dispatcher) shutdown() {
	for _, x := range d.running {
		x.cancel(errStopping)
	}
	all := make(chan struct{})
	go func() {
		d.wg.Wait()
		close(all)
	}()
	select {
	case <-all:
	case <-time.After(stopGrace):
		d.m.log.Warn("timed out waiting for handlers to return; shutting down anyway",
			zap.String("code", "handler_hangs"))
	}
}

func (d *dispatcher) handleInput(in dispatchInput) {
	switch {
	case in.changes != nil:
		d.noteAdded(in.changes.Added)
		// Skip changes that the last rebuild of the lanes already covers: an entry that is done by now must not be
		// added again.
		if in.index > d.rebuiltAtIndex {
			d.cancel(d.lanes.Apply(*in.changes))
		}
	case in.restored:
		var all []*fsm.Entry
		var generation uint64
		d.m.o.Machine.View(func(index uint64, s *fsm.State) {
			d.rebuiltAtIndex = index
			generation = s.Generation
			for _, name := range s.BotNames() {
				for e := range s.Bot(name).PendingEntries() {
					all = append(all, e)
				}
				for sh := range s.Bot(name).EachShard() {
					in := fsm.ShardRef{Bot: name, Shard: sh.Key}
					if sh.Owner == d.m.o.Self {
						d.mail.push(dispatchInput{granted: &in})
					}
				}
			}
		})
		d.cancel(d.lanes.Reset(generation, all))
	case in.granted != nil:
		if d.m.view(*in.granted).Owner == d.m.o.Self {
			if ol := d.m.ensureOwnerLoop(*in.granted); ol != nil {
				ol.notify()
			}
		}
	case in.ended != nil:
		d.finish(in.ended)
	case in.returned != nil:
		d.lanes.Returned(in.returned)
	case in.active != nil:
		in.active <- slices.Collect(maps.Values(d.running))
	case in.retry != nil:
		d.retries = append(d.retries, *in.retry)
	}
}

// cancel cancels runs that this node may no longer execute, unless they have proposed their outcome already.
func (d *dispatcher) cancel(runs []*protocol.Run) {
	for _, t := range runs {
		if x := d.running[t]; x != nil && !x.acked.Load() {
			x.cancel(ErrNotRunner)
		}
	}
}

// startReady starts what may start, if this node is fresh.
func (d *dispatcher) startReady() {
	if !d.m.Fresh() {
		return
	}
	generation := d.m.generation()
	if generation != d.lanes.Generation() {
		// The state has been restored, so the positions in the lanes may belong to other events now. Rebuild the lanes.
		// The log will refuse the acknowledgements of the runs that are still active.
		d.handleInput(dispatchInput{restored: true})
	}
	var yields []*fsm.Yield
	d.m.o.Machine.View(func(_ uint64, s *fsm.State) { yields = d.lanes.Yields(d.m.now(), s) })
	for _, y := range yields {
		d.acknowledge(protocol.EntryKey{Bot: y.Bot, Pos: y.Pos}, generation, y)
	}
	start, record := d.lanes.Next(d.m.now())
	for _, f := range record {
		d.acknowledge(protocol.EntryKey{Bot: f.Bot, Pos: f.Pos}, generation, f)
	}
	runs := make([]*execution, len(start))
	for i, t := range start {
		runs[i] = newExecution(d, t, generation)
		d.running[t] = runs[i]
		d.m.stats.Started.Add(1)
	}
	d.start(runs)
}

func (d *dispatcher) finish(v *runReport) {
	delete(d.running, v.x.run)
	v.apply(d.lanes, d.m.now())
}

// acknowledge proposes a command until its outcome is known or the entry has another runner. generation is the
// generation in which the entry was read. After a restore, the entry's position may belong to another event.
func (d *dispatcher) acknowledge(e protocol.EntryKey, generation uint64, cmd fsm.Command) {
	d.submit(e, fsm.Encode(generation, cmd))
}

func (d *dispatcher) submit(e protocol.EntryKey, cmd []byte) {
	d.m.submit(cmd, func(_ fsm.Result, err error) {
		if err != nil {
			d.mail.push(dispatchInput{retry: &pendingAck{entry: e, cmd: cmd, at: d.m.now() + d.m.o.Timing.Retry}})
		}
	})
}

// retryDue retries proposals that had no definite answer, with the same bytes.
func (d *dispatcher) retryDue() {
	now := d.m.now()
	for len(d.retries) > 0 && d.retries[0].at <= now {
		r := d.retries[0]
		d.retries = d.retries[1:]
		if d.lanes.IsRunner(r.entry) {
			d.submit(r.entry, r.cmd)
		}
	}
}

func (m *Manager) generation() (g uint64) {
	m.o.Machine.View(func(_ uint64, s *fsm.State) { g = s.Generation })
	return g
}
