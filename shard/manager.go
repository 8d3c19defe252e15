package shard

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/gateway"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/redact"
	"github.com/botnode/botnode/internal/seldom"
	"github.com/botnode/botnode/internal/story"
	"github.com/botnode/botnode/shard/protocol"
)

// ErrTooLarge is wrapped in a Proposer's error if the command is too large for the log.
var ErrTooLarge = errors.New("too large for the log")

// Proposer brings commands to the leader.
type Proposer interface {
	// Submit blocks while too much is queued. done is called once. ErrTooLarge means that the log has not accepted
	// the command and never will; any other error means that the outcome is unknown.
	Submit(cmd []byte, done func(res []byte, err error))
	// Lead proposes to this node's own log only, and only while it leads in term: a leader's decisions must not be
	// carried out by its successor. Commands are appended in the order of the calls; wait returns the outcome.
	Lead(term uint64, cmd []byte) (wait func(ctx context.Context) ([]byte, error))
}

// Cluster is what the package needs of consensus and of the other nodes.
type Cluster interface {
	// Leader returns the id of the leader that this node knows.
	Leader() (id string, known bool)
	// Verify returns nil if this node still led in a term after the call began.
	Verify(ctx context.Context, term uint64) error
	// Term returns this node's term. Sent with a request, it is the node's word that it has voted in no later one.
	Term() uint64
	// Vouched reports whether a node's word proves that this node led in the term then, so that Verify is needless.
	Vouched(id string, term uint64) bool
	// Vouch reports whether this node may rely on the answer to a request with that term.
	Vouch(term uint64) bool
	// Lag returns, on the leader, how long a node takes to get a committed entry.
	Lag(id string) time.Duration
	// Call sends a message to HandleMessage of a node.
	Call(ctx context.Context, id string, msg []byte) ([]byte, error)
}

// GatewayInfo is Discord's answer to Get Gateway Bot (events/gateway.mdx).
type GatewayInfo struct {
	URL            string
	Shards         int
	Remaining      int
	Limit          int
	MaxConcurrency int
	ResetAfter     time.Duration // time until Remaining is reset to Limit
}

// BotOptions are what a node knows of a bot besides its replicated state.
type BotOptions struct {
	Name string
	// Token returns the bot's current token, or "" while there is none.
	Token func() string
	// GatewayURL returns the general address of Discord's gateway.
	GatewayURL func(ctx context.Context) (string, error)
	// Warm, if set, is called when a gateway dial begins, so that a handler's first request finds an open connection
	// to the API.
	Warm func(ctx context.Context)
	// Info asks Discord for the bot's gateway and its session start limit. An error wraps ErrAnswered if Discord was
	// reached.
	Info func(ctx context.Context) (GatewayInfo, error)
	// Denied, if set, asks Discord which privileged intents the bot's application may not have.
	Denied func(ctx context.Context) (discord.Intents, error)
	// Compression of gateway connections.
	Compression gateway.Compression
	// Dial replaces the TCP dial of gateway connections if it is set.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// Handlers run journal entries; nil if the program has none.
	Handlers Handlers
	// Schedules lists the handlers that run at set times.
	Schedules []protocol.Schedule
	// OnLive is called when a shard that was granted to this node goes live, and OnGone when this node no longer owns
	// it. They must not block, and may be nil.
	OnLive func(fsm.ShardKey, Takeover)
	OnGone func(fsm.ShardKey)
}

// Options configure a Manager.
type Options struct {
	Self     fsm.NodeRef
	Machine  *fsm.Machine
	Proposer Proposer
	Cluster  Cluster
	Timing   protocol.Timing
	Bots     []*BotOptions
	// SyncNodes must be up before this node, as leader, starts the bots in a cluster where none of them runs. It
	// waits at most SyncTimeout.
	SyncNodes   []string
	SyncTimeout time.Duration
	// DelayIdentify is protocol.Leader's. May be nil.
	DelayIdentify func(*fsm.Bot) bool
	// Wall is the clock by which events get their age; nil means time.Now.
	Wall func() time.Time
	// Clock is the bots' clock, which tests advance; nil means Wall.
	Clock func() time.Time
	// Reached returns the time up to which timers fire, schedules run and keys expire, or the zero time if that isn't
	// known. sure says that the true time isn't later either. Nil means Clock.
	Reached func() (t time.Time, sure bool)
	// Workers bounds the concurrent turns of one handler. Default 1,024.
	Workers int
	// HandlerTimeout bounds one handler. Default 30 s.
	HandlerTimeout time.Duration
	// MaxBacklog bounds the bytes that the bots' pending events and dead letters may take in memory. Above it nothing
	// is read from Discord. 0 means no bound.
	MaxBacklog int64
	// RenewSilent makes a shard begin a new session if it stops getting a kind of events that other shards still get.
	RenewSilent bool
	// RequireIntents keeps a shard from going on without an intent that Discord has taken away.
	RequireIntents bool
	// OnFull is called when a bot's backlog has been full for a while. It must not block, and may be nil.
	OnFull func()
	// Metrics may be nil.
	Metrics Metrics
	// Hide removes secrets from the errors and panics of handlers. May be nil.
	Hide func(string) string
	// Witness may be nil.
	Witness Witness
	// Stories, if set, gets the records of arrivals and runs, until Stop returns.
	Stories story.Recorder
	// StoryText adds the texts of messages to them.
	StoryText bool
	Logger    *zap.Logger
}

// Stats count what a node has done since it started. Figures for operators go to Metrics.
type Stats struct {
	Identifies atomic.Uint64
	Started    atomic.Uint64 // entries whose handlers began, each attempt
}

// Manager runs a node's part of the ownership protocol: a runner for each shard that this node has dealt with, the
// dispatcher, the requests for freshness, and the leader's rules while this node leads.
type Manager struct {
	o     Options
	log   *zap.Logger
	bots  map[string]*BotOptions
	start time.Time
	ctx   context.Context
	stop  context.CancelFunc
	wg    sync.WaitGroup
	stats Stats
	lead  *leaderLoop
	disp  *dispatcher
	locks *lockTable
	ears  *ears

	stories  *stories
	troubles seldom.Log[trouble] // rate-limits log lines about handlers
	paused   chan struct{}       // capacity 1: a shard stopped reading because its bot's backlog is full

	fresh   atomic.Int64 // Time until which this node is fresh
	quiet   atomic.Bool  // this node is never fresh again: see Quiet
	waiting atomic.Pointer[[]string]
	leaving atomic.Bool
	started atomic.Bool // Start was called; changes replayed before that needn't be queued

	mu      sync.RWMutex // guards what follows
	runners map[fsm.ShardRef]*runner
	stopped bool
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
	if o.Witness == nil {
		o.Witness = noWitness{}
	}
	if o.Logger == nil {
		o.Logger = zap.NewNop()
	}
	m := &Manager{
		o: o, log: o.Logger, start: time.Now(),
		bots:    make(map[string]*BotOptions),
		runners: make(map[fsm.ShardRef]*runner),
		paused:  make(chan struct{}, 1),
	}
	m.ctx, m.stop = context.WithCancel(context.Background())
	for _, b := range o.Bots {
		m.bots[b.Name] = b
	}
	m.lead = newLeaderLoop(m)
	m.disp = newDispatcher(m)
	m.locks = newLockTable(m)
	m.ears = newEars()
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
	m.wg.Go(m.listen)
	m.wg.Go(m.watchBacklog)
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
	m.troubles.Close()
}

// now is this node's monotonic time.
func (m *Manager) now() protocol.Time { return time.Since(m.start) + startsAt }

// wall converts a time of now to a time.Time.
func (m *Manager) wall(at protocol.Time) time.Time { return m.start.Add(at - startsAt) }

// startsAt is the monotonic time at a manager's start. It is above 0, which stands for never.
const startsAt = time.Hour

// Stats returns the counters.
func (m *Manager) Stats() *Stats { return &m.stats }

// Applied implements fsm.Observer.
func (m *Manager) Applied(index uint64, c fsm.Changes) {
	started := m.started.Load() // Start makes every loop reread the state, so earlier changes can be skipped
	if len(c.Events) > 0 {
		m.ears.hear(m.o.Clock(), c.Events)
		c.Events = nil // c is queued below; don't retain the events
	}
	if started && len(c.Intakes) > 0 && m.stories.on() && m.ctx.Err() == nil {
		m.stories.arrived(c.Intakes)
	}
	c.Intakes = nil
	for _, ref := range c.Shards {
		if r := m.known(ref); r != nil {
			r.touch()
		} else if c.Topology && started {
			m.disp.mail.push(dispatchInput{granted: &ref})
		}
	}
	if started && len(c.Added)+len(c.Altered)+len(c.Removed) > 0 {
		m.disp.mail.push(dispatchInput{changes: &c, index: index})
	}
	if c.Topology || c.Locks {
		m.locks.poke()
	}
	if c.Clients {
		m.touchAll() // they may want other events
	}
	if c.Sweep {
		m.lead.poke()
	}
	if c.Topology {
		m.touchAll() // a new budget changes the identify key of every shard
		m.hurry()
		m.lead.poke()
	}
}

// Restored implements fsm.Observer.
func (m *Manager) Restored(uint64) {
	m.disp.mail.push(dispatchInput{restored: true})
	m.locks.poke()
	m.touchAll()
	m.lead.poke()
}

func (m *Manager) known(ref fsm.ShardRef) *runner {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.runners[ref]
}

// runner returns a shard's runner, and starts one if needed. It returns nil for a bot that this node's program
// doesn't have, and once the manager stops.
func (m *Manager) runner(ref fsm.ShardRef) *runner {
	if r := m.known(ref); r != nil {
		return r
	}
	bot := m.bots[ref.Bot]
	if bot == nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if r := m.runners[ref]; r != nil || m.stopped {
		return r
	}
	r := newRunner(m, bot, ref)
	m.runners[ref] = r
	m.wg.Go(r.run)
	r.mail.poke()
	return r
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
			v.Generation, v.Epoch = s.Generation, b.FirstEpoch() // a future shard of a growing bot
			return
		}
		v = protocol.View{
			Generation: s.Generation, Epoch: sh.Epoch, Owner: sh.Owner, SID: sh.SID, URL: sh.URL, C: sh.C, Sessions: sh.Sessions, Session: s.SessionNumber(&sh),
			Why: sh.Why, From: sh.From, Key: protocol.IdentifyKey(b, protocol.WantedShard(b, &sh)), ConfigRev: b.ConfigRev, Intents: b.Config.Intents,
			Backlog: b.BacklogBytes() + b.ArrivingBytes(), Bound: m.BacklogBound(s), Successor: b.Successor(sh.Key),
			Announced: b.SuccessionRev, Begun: sh.Intents, Owes: sh.Owes, Retired: b.Retired(sh.Key),
			NoSuccessors: !s.Allows(fsm.KindSuccession), Audience: s.Audience(b, &sh),
			Delay: time.Duration(s.EventDelayMS(b)) * time.Millisecond,
		}
		v.Permit, v.HasPermit = b.Permit(v.Key)
	})
	return v
}

// Killed records the confirmed death of a node's process.
func (m *Manager) Killed(ref fsm.NodeRef) {
	m.lead.death(ref)
	if leader, known := m.o.Cluster.Leader(); !known || leader == ref.ID { // else its shards are granted at once
		m.dialOrphans(ref)
	}
}

// Unreachable records that a node's process answers nothing on its link.
func (m *Manager) Unreachable(ref fsm.NodeRef) {
	m.lead.loss(ref)
	m.dialOrphans(ref)
}

// Alive retracts Killed and Unreachable: the process has answered since.
func (m *Manager) Alive(ref fsm.NodeRef) { m.lead.life(ref) }

// EarlierTermsEnded tells the leader of term a time after which no earlier leader has verified its leadership.
func (m *Manager) EarlierTermsEnded(term uint64, at time.Time) {
	m.lead.earlierTermsEnded(term, at.Sub(m.start)+startsAt)
}

// SetLeadership says whether this node leads a term whose Barrier has
// succeeded.
func (m *Manager) SetLeadership(term uint64, established bool) { m.lead.set(term, established) }

// SetLeaving asks the leader to move this node's shards away, as before a stop.
func (m *Manager) SetLeaving(on bool) { m.leaving.Store(on) }

// TokenReplaced makes a bot's shards that Discord rejected try again, since Token now returns another token.
func (m *Manager) TokenReplaced(bot string) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	for ref, r := range m.runners {
		if ref.Bot == bot {
			r.mail.push(protocol.Restart{})
		}
	}
	m.lead.poke()
}

// Idle reports whether this node owns no shard and runs no entry.
func (m *Manager) Idle() bool {
	idle := true
	m.o.Machine.View(func(_ uint64, s *fsm.State) {
		for _, name := range s.BotNames() {
			for _, sh := range s.Bot(name).Shards() {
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
	out := make(map[fsm.ShardRef]Status, len(m.runners))
	for ref, r := range m.runners {
		out[ref] = *r.status.Load()
	}
	return out
}

// Moving reports whether a planned move is under way; only the leader knows.
func (m *Manager) Moving(bot string, k fsm.ShardKey) (moving bool) {
	_ = m.lead.with(func(l *protocol.Leader) error {
		moving = l.Moving(bot, k)
		return nil
	})
	return moving
}

// errStopping is the cause of cancelled work when the node stops.
var errStopping = errors.New("the node is stopping")

// touchAll has every runner read its shard's state again.
func (m *Manager) touchAll() {
	m.mu.RLock()
	defer m.mu.RUnlock()
	for _, r := range m.runners {
		r.touch()
	}
}
