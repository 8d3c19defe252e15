package shard

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/story"
	"github.com/botnode/botnode/shard/protocol"
)

// Delivery is one handler's turn at one journal entry.
type Delivery struct {
	Entry   *fsm.Entry
	Handler string
	// Attempt counts the handler's attempts at the entry from 1, and Repeat says that
	// an earlier one may have had an effect.
	Attempt uint32
	Repeat  bool
	// Excused is how many of the earlier attempts were no failures, and don't count toward the handler's limit.
	Excused uint32
	// Urgent says that a person waits for the entry to be handled.
	Urgent bool
	// Waits is to be told when the handler's requests wait for Discord's limits.
	Waits rest.Waits
	// Gate returns nil if the handler may write to Discord now: this node is
	// fresh and still the entry's runner.
	Gate func() error
	// Extend gives the run so much time from now on, if it has less. It is nil unless the entry is an interaction
	// and the handler has no Timeout of its own.
	Extend func(time.Duration)
	// Notes takes what the run's story is to tell. It is nil if no stories are recorded.
	Notes *story.Notes
}

// Outcome is the result of a handler's turn.
type Outcome struct {
	Err error
	// Late says that the handler was not run, since its answer would come too late.
	Late bool
	// Reads, Ranges and Writes of the key-value store commit with the acknowledgement.
	Reads  []fsm.KVRead
	Ranges []fsm.KVRange
	Writes []fsm.KVChange
	// Settle, if set, returns the outcome to commit instead of this one, which then has no reads or writes. It waits
	// for other turns to commit, which doesn't count against the handler's timeout. It returns false if the handler
	// has to run again.
	Settle func(ctx context.Context) (Outcome, bool)
	// End, if set, is called once, when it is known whether this turn committed its writes.
	End func(committed bool)
	// Again, if set, rebuilds the outcome from the current state after a conflict, without running the handler again.
	// It returns false if the handler has to run again.
	Again func() (Outcome, bool)
	// Postpone, together with Err, is how long the handler has to wait before it can do its work. That counts as
	// neither a failure nor an attempt.
	Postpone time.Duration
}

// Handlers run the handlers of a bot's program. Handle is called on many
// goroutines, must return soon after its context ends, and may panic.
type Handlers interface {
	Handle(ctx context.Context, d Delivery) Outcome
	// Policy returns how a handler is to be run. It is called often.
	Policy(handler string) HandlerPolicy
}

// Skipper is implemented by Handlers that can tell from the payload alone which handlers will ignore an event. The
// node that reads the event from Discord asks it.
type Skipper interface {
	// Skips returns those handlers' names, sorted. The caller doesn't modify the list.
	Skips(event string, raw []byte) []string
}

// HandlerPolicy says how a handler is run. Zero values mean the defaults.
type HandlerPolicy struct {
	// Timeout bounds one attempt, without its waits for limits; default is the manager's HandlerTimeout.
	Timeout time.Duration
	// Attempts is the number of failures after which an entry becomes a dead letter for the handler; default is the
	// bot's max_attempts.
	Attempts int
	// Backoff is the wait after the first failure. It doubles with each further failure, up to a hundred times the
	// first; default 100 ms.
	Backoff time.Duration
	// Order is the order in which the handler wants its events.
	Order protocol.Order
	// Window is how old an interaction may be before the handler has no use for it;
	// 0 for any age.
	Window time.Duration
	// Harmless says that the handler can't end its process, so that no death is blamed on its entries.
	Harmless bool
}

// Errors that end a handler's context or refuse its writes.
var (
	// ErrNotRunner means that another node runs the entry now.
	ErrNotRunner = errors.New("another node runs this entry now")
	// ErrNotFresh means that no leader has answered this node recently, so another node may be running the entry.
	ErrNotFresh = errors.New("this node has lost contact with the leader")
	// ErrNoHandler is the outcome of a handler that the program doesn't have:
	// the entry is a dead letter for it at once, since no attempt can help.
	ErrNoHandler = errors.New("this node's program has no such handler")
	// ErrUnreadable is the outcome of a handler whose event the program can't decode. A retry can't help.
	ErrUnreadable = errors.New("this program can't read the event")
	// ErrFinal is the outcome of a handler whose failure is permanent.
	ErrFinal    = errors.New("another attempt would fail, too")
	errRefused  = fmt.Errorf("the acknowledgement was refused: %w", ErrNotRunner)
	errDeadline = errors.New("the handler did not return in time")
)

// Waits of the dispatcher.
const (
	handlerGrace  = 5 * time.Second        // between a handler's deadline and its abandonment
	stopGrace     = 3 * time.Second        // the same, for a node that is stopping
	failBackoff   = 100 * time.Millisecond // first backoff of a handler without a policy
	backoffFactor = 100                    // ratio of the longest backoff to the first
	conflictTries = 200                    // roughly what fits into a handler's timeout
)

// dispatchInput is a message to the dispatcher's loop. Only one kind is set.
type dispatchInput struct {
	changes  *fsm.Changes
	index    uint64 // index of the log entry that made the changes
	restored bool
	granted  *fsm.ShardRef // a shard without a runner has changed
	over     *verdict
	returned *protocol.Turn // a turn that was abandoned as hanging and has now returned
	repeat   *repeat
}

// repeat is an acknowledgement whose outcome is unknown.
type repeat struct {
	entry protocol.EntryKey
	cmd   []byte
	at    protocol.Time
}

// dispatcher starts handlers for the entries that this node runs.
type dispatcher struct {
	m       *Manager
	mail    *mailbox[dispatchInput]
	lanes   *protocol.Lanes
	running map[*protocol.Turn]*execution
	repeats []repeat
	grace   time.Duration // handlerGrace, except in tests
	upTo    uint64        // the index that the lanes were last rebuilt at
	queue   runQueue
	passed  passed
	timers  *mailbox[*execution] // see startTimers
	workers sync.WaitGroup
	idle    idleWorkers
	riding  atomic.Int64 // acknowledgements that were held back and have no outcome yet

	added    []addedEntry  // oldest first; see review
	reviewed protocol.Time // when review last looked
	skew     atomic.Int64  // see measureSkew

	mu          sync.Mutex // guards what follows
	left, inUse int
}

func newDispatcher(m *Manager) *dispatcher {
	d := &dispatcher{
		m: m, mail: newMailbox[dispatchInput](), lanes: protocol.NewLanes(m.o.Self),
		running: make(map[*protocol.Turn]*execution), grace: handlerGrace,
		timers: newMailbox[*execution](),
	}
	d.queue.callWorker = func() { d.execute(nil) }
	d.queue.wakeLoop = func() {
		d.acknowledgePassed()
		d.mail.poke()
	}
	if m.o.Workers > 0 {
		d.lanes.Places = m.o.Workers
	}
	d.lanes.Order = func(e *fsm.Entry, handler string) protocol.Order { return m.policyFor(e, handler).Order }
	d.lanes.Harmless = func(bot, handler string) bool { return m.policy(bot, handler).Harmless }
	d.lanes.Worthless, d.lanes.Urgent = d.worthless, m.urgent
	return d
}

// age is the time since an entry was read from Discord.
func (m *Manager) age(e *fsm.Entry) time.Duration { return m.o.Wall().Sub(time.UnixMilli(e.At)) }

// worthless reports whether an interaction is too old for Discord to accept an answer. Its turn then ends at once.
func (d *dispatcher) worthless(e *fsm.Entry, handler string) bool {
	if e.Type != discord.EventInteractionCreate || e.Attempts > 0 { // it may have deferred its answer
		return false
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

func (d *dispatcher) run() {
	d.workers.Go(d.startTimers)
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		timer.Reset(d.wait())
		select {
		case <-d.m.ctx.Done():
			d.shutdown()
			d.acknowledgePassed()
			d.flushAcks()
			return
		case <-d.mail.wake:
		case <-timer.C:
		}
		// Read freshness before the mail. If the node is fresh, the mail then includes every change that took entries
		// from it while it was silent.
		fresh := d.m.Fresh()
		for _, in := range d.mail.take() {
			d.take(in)
		}
		d.acknowledgePassed() // the run queue may never be empty
		for _, t := range d.lanes.Hurried() {
			if x := d.running[t]; x != nil {
				x.hurry()
				d.startQueued(x)
			}
		}
		d.repeatDue()
		if fresh {
			d.begin()
		}
		d.review()
		d.mu.Lock()
		d.left, d.inUse = d.lanes.Len()
		d.mu.Unlock()
	}
}

func (d *dispatcher) wait() time.Duration {
	wait, now := time.Second, d.m.now()
	if at, ok := d.lanes.Deadline(); ok && d.m.Fresh() { // nothing begins while the node isn't fresh
		wait = min(wait, at-now)
	}
	if len(d.running) > 0 && d.m.stories.on() {
		wait = min(wait, d.reviewed+reviewEvery-now)
	}
	if len(d.repeats) > 0 {
		wait = min(wait, d.repeats[0].at-now)
	}
	return max(wait, 0)
}

// shutdown cancels the running turns and waits for them, but only for stopGrace: a handler that ignores its context
// must not keep the process alive.
func (d *dispatcher) shutdown() {
	for _, x := range d.running {
		x.cancel(errStopping)
	}
	all := make(chan struct{})
	go func() {
		d.workers.Wait()
		close(all)
	}()
	select {
	case <-all:
	case <-time.After(stopGrace):
		d.m.log.Warn("handlers did not return; leaving them", zap.String("code", "handler_hangs"))
	}
}

func (d *dispatcher) take(in dispatchInput) {
	switch {
	case in.changes != nil:
		d.noteAdded(in.changes.Added)
		// Skip changes that the last rebuild of the lanes already covers: an entry that is done by now must not be
		// added again.
		if in.index > d.upTo {
			d.cancel(d.lanes.Apply(*in.changes))
		}
	case in.restored:
		var all []*fsm.Entry
		var generation uint64
		d.m.o.Machine.View(func(index uint64, s *fsm.State) {
			d.upTo, generation = index, s.Generation
			for _, name := range s.BotNames() {
				for e := range s.Bot(name).PendingEntries() {
					all = append(all, e)
				}
				for _, sh := range s.Bot(name).Shards() {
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
			if r := d.m.runner(*in.granted); r != nil {
				r.touch()
			}
		}
	case in.over != nil:
		d.finish(in.over)
	case in.returned != nil:
		d.lanes.Returned(in.returned)
	case in.repeat != nil:
		d.repeats = append(d.repeats, *in.repeat)
	}
}

func (d *dispatcher) cancel(turns []*protocol.Turn) {
	for _, t := range turns {
		if x := d.running[t]; x != nil && !x.acked.Load() {
			x.cancel(ErrNotRunner)
		}
	}
}

// begin starts what may start, if this node is fresh.
func (d *dispatcher) begin() {
	if !d.m.Fresh() {
		return
	}
	generation := d.m.generation()
	if generation != d.lanes.Generation() {
		// Positions may belong to other events now. The lanes are stale, and the log will refuse the acknowledgements
		// of running turns.
		d.take(dispatchInput{restored: true})
	}
	start, record := d.lanes.Next(d.m.now())
	for _, f := range record {
		d.acknowledge(protocol.EntryKey{Bot: f.Bot, Pos: f.Pos}, generation, f)
	}
	turns := make([]*execution, len(start))
	for i, t := range start {
		turns[i] = newExecution(d, t, generation)
		d.running[t] = turns[i]
		d.m.stats.Started.Add(1)
	}
	d.start(turns)
}

func (d *dispatcher) finish(v *verdict) {
	delete(d.running, v.x.turn)
	v.tell(d.lanes, d.m.now())
}

// acknowledge proposes a command until its outcome is known or the entry has another runner. generation is the one in
// which the entry was read; in another, its position may belong to another event.
func (d *dispatcher) acknowledge(e protocol.EntryKey, generation uint64, cmd fsm.Command) {
	d.submit(e, fsm.Encode(generation, cmd))
}

func (d *dispatcher) submit(e protocol.EntryKey, cmd []byte) {
	d.m.submit(cmd, func(_ fsm.Result, err error) {
		if err != nil {
			d.mail.push(dispatchInput{repeat: &repeat{entry: e, cmd: cmd, at: d.m.now() + d.m.o.Timing.Retry}})
		}
	})
}

// repeatDue retries proposals that had no definite answer, with the same bytes.
func (d *dispatcher) repeatDue() {
	now := d.m.now()
	for len(d.repeats) > 0 && d.repeats[0].at <= now {
		r := d.repeats[0]
		d.repeats = d.repeats[1:]
		if d.lanes.Runs(r.entry) {
			d.submit(r.entry, r.cmd)
		}
	}
}

func (m *Manager) generation() (g uint64) {
	m.o.Machine.View(func(_ uint64, s *fsm.State) { g = s.Generation })
	return g
}
