package shard

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord/gateway"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/logthrottle"
	"github.com/botnode/botnode/internal/diagnostics/redact"
	"github.com/botnode/botnode/shard/protocol"
)

// Stats count what a node has done since it started. Figures for operators go to Metrics.
type Stats struct {
	Identifies atomic.Uint64
	Started    atomic.Uint64 // runs of handlers that began, counting each attempt
}

// Manager runs a node's part of the ownership protocol: an owner loop for each shard that this node has dealt with, the
// dispatcher that starts handlers, the requests by which the node stays fresh (allowed to act), and the leader's rules
// while this node leads.
type Manager struct {
	o       Options
	log     *zap.Logger
	bots    map[string]*BotOptions
	start   time.Time
	ctx     context.Context
	stop    context.CancelFunc
	wg      sync.WaitGroup
	stats   Stats
	lead    *leaderLoop
	disp    *dispatcher
	locks   *lockTable
	silence *silenceMonitor
	spares  spares
	crashes crashes

	stories     *stories
	handlerLogs logthrottle.Log[handlerLogKey] // rate-limits log lines about handlers
	paused      chan struct{}                  // capacity 1: a shard stopped reading because its bot's backlog is full

	fresh   atomic.Int64             // Time until which this node is fresh
	quiet   atomic.Bool              // this node is never fresh again: see Quiet
	waiting atomic.Pointer[[]string] // see Waiting
	leaving atomic.Bool              // see SetLeaving
	started atomic.Bool              // Start was called; changes replayed before that needn't be queued
	// stalledAt is protocol.Leader.StalledAt.
	stalledAt   atomic.Int64
	catchUpGoal catchUpGoal
	// repairing has, by the bot's name, the *ownerLoop whose turn it is to repair its shard's cache. Each bot has a
	// turn of its own, because a successor may wait for hours for its bot's next session start.
	repairing sync.Map

	mu      sync.RWMutex // guards what follows
	owners  map[fsm.ShardRef]*ownerLoop
	stopped bool

	bytesInFlight atomic.Int64 // see countInFlight
}

// NewManager makes a manager and has it observe the machine. It must be made
// before the first entry is applied.
func NewManager(o Options) *Manager {
	if o.Timing == (protocol.Timing{}) {
		o.Timing = protocol.DefaultTiming()
	}
	if o.HandlerTimeout <= 0 {
		o.HandlerTimeout = 30 * time.Second
	}
	if o.Wall == nil {
		o.Wall = time.Now
	}
	if o.Clock == nil {
		o.Clock = o.Wall
	}
	if o.Reached == nil {
		o.Reached = func() (time.Time, bool) { return o.Clock(), true }
	}
	if o.Metrics == nil {
		o.Metrics = noMetrics{}
	}
	if o.Hide == nil {
		o.Hide = redact.New(nil)
	}
	if o.Observer == nil {
		o.Observer = noObserver{}
	}
	if o.Logger == nil {
		o.Logger = zap.NewNop()
	}
	m := &Manager{
		o: o, log: o.Logger, start: time.Now(),
		bots:   make(map[string]*BotOptions),
		owners: make(map[fsm.ShardRef]*ownerLoop),
		paused: make(chan struct{}, 1),
	}
	m.ctx, m.stop = context.WithCancel(context.Background())
	for _, b := range o.Bots {
		m.bots[b.Name] = b
	}
	m.lead = newLeaderLoop(m)
	m.disp = newDispatcher(m)
	m.locks = newLockTable(m)
	m.silence = newSilenceMonitor()
	m.spares.byShard = make(map[fsm.ShardRef]*gateway.Spare)
	m.stories = newStories(&m.o)
	o.Machine.Observe(m)
	return m
}

// Start starts the manager's goroutines.
func (m *Manager) Start() {
	m.wg.Go(m.freshLoop)
	m.wg.Go(m.lead.run)
	m.wg.Go(m.disp.run)
	m.wg.Go(m.locks.run)
	m.wg.Go(m.watchSilence)
	m.wg.Go(m.watchBacklog)
	m.wg.Go(m.keepSpares)
	for _, bot := range m.bots {
		if bot.MemberCounts != nil {
			m.wg.Go(func() { m.keepMemberCounts(bot) })
		}
	}
	m.wg.Go(func() { m.stories.run(m.ctx) })
	m.started.Store(true)
	m.Restored(0)
}

// Stop drops all connections without ending their sessions, cancels handlers
// and waits for every goroutine.
func (m *Manager) Stop() {
	m.mu.Lock()
	first := !m.stopped
	m.stopped = true
	m.mu.Unlock()
	m.stop()
	m.wg.Wait()
	if first {
		m.stories.flush()
	}
	m.handlerLogs.Close()
}

// now is this node's monotonic time.
func (m *Manager) now() protocol.Time { return time.Since(m.start) + startsAt }

// wall converts an instant of the monotonic clock, as now returns it, to a time.Time.
func (m *Manager) wall(at protocol.Time) time.Time { return m.start.Add(at - startsAt) }

// startsAt is the monotonic time at a manager's start. It is above 0, which stands for never.
const startsAt = time.Hour

// Stats returns the counters.
func (m *Manager) Stats() *Stats { return &m.stats }

// Applied implements fsm.Observer.
func (m *Manager) Applied(index uint64, c fsm.Changes) {
	started := m.started.Load() // Start makes every loop reread the state, so earlier changes can be skipped
	if len(c.Events) > 0 {
		m.silence.record(m.o.Clock(), c.Events)
		c.Events = nil // c is queued below; don't retain the events
	}
	if started && len(c.Intakes) > 0 && m.stories.on() && m.ctx.Err() == nil {
		m.stories.arrived(c.Intakes)
	}
	c.Intakes = nil
	for _, ref := range c.Shards {
		if ol := m.findOwnerLoop(ref); ol != nil {
			ol.notify()
		} else if c.Topology && started {
			m.disp.mail.push(dispatchInput{granted: &ref})
		}
	}
	if started && len(c.Added)+len(c.Altered)+len(c.Removed) > 0 {
		m.disp.mail.push(dispatchInput{changes: &c, index: index})
	}
	if c.Topology || c.Locks {
		m.locks.notify()
	}
	if c.Clients {
		m.notifyOwners() // the proxy's clients may want other events now
	}
	if c.Sweep {
		m.lead.notify()
	}
	if c.Topology {
		m.notifyOwners() // a new budget changes the identify key of every shard
		m.flushDeferred()
		m.lead.notify()
	}
}

// Restored implements fsm.Observer.
func (m *Manager) Restored(uint64) {
	m.disp.mail.push(dispatchInput{restored: true})
	m.locks.notify()
	m.notifyOwners()
	m.lead.replaced.Store(true)
	m.lead.notify()
}

func (m *Manager) findOwnerLoop(ref fsm.ShardRef) *ownerLoop {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.owners[ref]
}

// ensureOwnerLoop returns a shard's owner loop, and starts one if needed. It returns nil for a bot that this node's
// program doesn't have, and once the manager stops.
func (m *Manager) ensureOwnerLoop(ref fsm.ShardRef) *ownerLoop {
	if ol := m.findOwnerLoop(ref); ol != nil {
		return ol
	}
	bot := m.bots[ref.Bot]
	if bot == nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if ol := m.owners[ref]; ol != nil || m.stopped {
		return ol
	}
	ol := newOwnerLoop(m, bot, ref)
	m.owners[ref] = ol
	m.wg.Go(ol.run)
	ol.mail.notify()
	return ol
}

// view reads a shard's applied state.
func (m *Manager) view(ref fsm.ShardRef) (v protocol.View) {
	m.o.Machine.View(func(_ uint64, s *fsm.State) {
		b := s.Bot(ref.Bot)
		if b == nil {
			v.Generation = s.Generation // the shard of a removed bot has no owner
			return
		}
		sh, found := b.Shard(ref.Shard)
		if !found {
			// This is a future shard of a growing bot.
			v.Generation = s.Generation
			v.Epoch = b.FirstEpoch()
			return
		}
		v = protocol.View{
			Generation: s.Generation, Epoch: sh.Epoch, Owner: sh.Owner, SID: sh.SID, URL: sh.URL,
			C: sh.C, Sessions: sh.Sessions, Session: s.SessionNumber(&sh),
			Why: sh.Why, From: sh.From, Key: protocol.IdentifyKey(b, protocol.WantedShard(b, &sh)),
			ConfigRev: b.ConfigRev, Intents: b.Config.Intents, API: b.Config.API,
			Backlog: b.BacklogBytes() + b.ArrivingBytes(), Bound: m.BacklogBound(s), Successor: b.Successor(sh.Key),
			Announced: b.SuccessionRev, Begun: sh.Intents, Owes: sh.Owes, Retired: b.Retired(sh.Key),
			Audience: s.Audience(b, &sh), AwaitsResume: sh.AwaitsResume(),
			Delay: time.Duration(s.EventDelayMS(b)) * time.Millisecond, Guesses: b.Config.EventDelayMS == nil,
			MovesAreRefused: b.RefusedMoves.At != "", AwaitsRepair: sh.AwaitsRepair,
		}
		v.Permit, v.HasPermit = b.Permit(v.Key)
	})
	return v
}

// frozenCache returns a bot's cache as this node has applied it. That of a removed bot is empty.
func (m *Manager) frozenCache(bot string) *cache.Cache {
	frozen := cache.New(cache.Policies{})
	m.o.Machine.View(func(_ uint64, s *fsm.State) {
		if b := s.Bot(bot); b != nil {
			frozen = b.Cache().Freeze()
		}
	})
	return frozen
}

// Killed records the confirmed death of a node's process.
func (m *Manager) Killed(ref fsm.NodeRef) {
	m.lead.markDead(ref)
	// A living leader grants the dead process's shards at once. So connecting ahead of the Grant gains time only if
	// there is no such leader.
	if leader, known := m.o.Cluster.Leader(); !known || leader == ref.ID {
		m.dialOrphans(ref)
	}
}

// Unreachable records that a node's process answers nothing on its link.
func (m *Manager) Unreachable(ref fsm.NodeRef) {
	m.lead.markUnreachable(ref)
	m.dialOrphans(ref)
}

// Alive retracts Killed and Unreachable: the process has answered since.
func (m *Manager) Alive(ref fsm.NodeRef) { m.lead.markAlive(ref) }

// EarlierTermsEnded tells the leader of term a time after which no earlier leader has verified its leadership.
func (m *Manager) EarlierTermsEnded(term uint64, at time.Time) {
	m.lead.earlierTermsEnded(term, at.Sub(m.start)+startsAt)
}

// SetLeadership says whether this node leads a term whose Barrier has
// succeeded.
func (m *Manager) SetLeadership(term uint64, established bool) {
	m.lead.setLeadership(term, established)
}

// SetLeaving asks the leader to move this node's shards away, as before a stop.
func (m *Manager) SetLeaving(on bool) { m.leaving.Store(on) }

// TokenReplaced makes a bot's shards that Discord rejected try again, since Token now returns another token.
func (m *Manager) TokenReplaced(bot string) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	for ref, ol := range m.owners {
		if ref.Bot == bot {
			ol.mail.push(protocol.Restart{})
		}
	}
	m.lead.notify()
}

// Idle reports whether this node owns no shard and runs no entry.
func (m *Manager) Idle() bool {
	idle := true
	m.o.Machine.View(func(_ uint64, s *fsm.State) {
		for _, name := range s.BotNames() {
			for sh := range s.Bot(name).EachShard() {
				idle = idle && sh.Owner != m.o.Self && sh.RunBy(m.o.Self) == 0
			}
		}
	})
	return idle
}

// Status returns the status of every shard that this node has dealt with.
func (m *Manager) Status() map[fsm.ShardRef]Status {
	m.mu.RLock()
	defer m.mu.RUnlock()
	out := make(map[fsm.ShardRef]Status, len(m.owners))
	for ref, ol := range m.owners {
		out[ref] = *ol.status.Load()
	}
	return out
}

// Moving reports whether a planned move is under way; only the leader knows.
func (m *Manager) Moving(bot string, k fsm.ShardKey) (moving bool) {
	_ = m.lead.updateAndPlan(func(l *protocol.Leader) error {
		moving = l.Moving(bot, k)
		return nil
	})
	return moving
}

// Unheard reports whether this node leads, and knows that a process has stopped acting, whether or not it lives.
func (m *Manager) Unheard(ref fsm.NodeRef) (unheard bool) {
	_ = m.lead.update(func(l *protocol.Leader) { unheard = l.Unheard(ref) }) // it fails at a follower
	return unheard
}

// errStopping is the cause of cancelled work when the node stops.
var errStopping = errors.New("the node is stopping")

// notifyOwners has every owner loop read its shard's state again.
func (m *Manager) notifyOwners() {
	m.mu.RLock()
	defer m.mu.RUnlock()
	for _, ol := range m.owners {
		ol.notify()
	}
}
