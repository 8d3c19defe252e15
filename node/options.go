package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/botlog"
	"github.com/botnode/botnode/internal/diagnostics/redact"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/storage/datakey"
	"github.com/botnode/botnode/node/alert"
	"github.com/botnode/botnode/node/backup"
	"github.com/botnode/botnode/node/cluster"
	"github.com/botnode/botnode/node/report"
	"github.com/botnode/botnode/shard"
	"github.com/botnode/botnode/shard/protocol"
	"github.com/botnode/botnode/transport"
)

// Bot is a bot as a node's program and flags describe it.
type Bot struct {
	// Name keys the bot's replicated state; "default" when there is one.
	Name string
	// Token is the bot's Discord token. It is never logged. A sealed token in the replicated state
	// takes precedence. With TLS between the nodes it may be "": the node then waits for a sealed
	// token.
	Token string
	// Seed is the bot's configuration at its first start in the cluster. Afterwards the replicated
	// configuration applies.
	Seed fsm.Config
	// HasWorker says that the process runs a worker for the bot. A new bot's first session then waits a little for
	// the worker's intents.
	HasWorker bool
	// InGo says that Program is an author's, and not one of the stock binary's.
	InGo bool
	Program
}

// Program is what a bot's code does on one node. Each node needs its own.
type Program struct {
	// Intents seed the bot's intents; 0 means discord.IntentsDefault.
	Intents discord.Intents
	// Caches seed the bot's cache policies. CacheIntents are the privileged intents that they need.
	Caches       map[string]fsm.CachePolicy
	CacheIntents discord.Intents
	// OldValues names the handlers that read old values, by their cache. The status warns if that cache is off.
	OldValues map[cache.Kind][]string
	// Interests are the event types that have handlers.
	Interests []fsm.Interest
	// Listening names handlers whose events are optional: the status doesn't warn if the bot's intents
	// exclude them.
	Listening []string
	// Handlers run journal entries; nil if the program has none.
	Handlers shard.Handlers
	// Schedules are handlers that are run at times.
	Schedules []protocol.Schedule
	// Timers names the handlers that timers run.
	Timers []string
	// OnLive is called when a shard that has come to this node is connected, and OnGone
	// when it has left the node. They must not block. May be nil.
	OnLive func(fsm.ShardKey, shard.Takeover)
	OnGone func(fsm.ShardKey)
	// Open, if set, is called once, when the node has caught up with its cluster. The node gets no shards, locks or
	// events before it has returned. Its context ends with the node, and its error is fatal.
	Open func(context.Context) error
	// Flush, if set, is called when the node's handlers have stopped and it can still send requests, but not after
	// Kill. It must return within seconds.
	Flush func()
	// Finish, if set, is called when the node's handlers have stopped and it can still write to the log. After Kill
	// its context has ended.
	Finish func(context.Context)
	// Close is called once everything else of the node has stopped. May be nil.
	Close func()
	// Lead, if set, runs whenever this node has become the leader and the bot is set up. Its context
	// ends with the leadership, or when the bot is removed or held; it may return earlier. It may briefly
	// run on two nodes, since an old leader can learn late of the new one. So anything that must happen
	// only once has to be committed.
	Lead func(context.Context, *Node, *zap.Logger)
	// Attach, if set, is given the node after it was made and before it starts,
	// for handlers that read the node's state.
	Attach func(*Node)
}

// Needs returns the privileged intents that the handlers and the caches need.
func (p *Program) Needs() discord.Intents {
	out := p.CacheIntents
	for _, i := range p.Interests {
		out |= discord.Privileged(i.Type)
	}
	return out
}

// Metrics receives measurements of a node's components; its methods must not block.
type Metrics interface {
	consensus.Metrics
	shard.Metrics
	// Backup reports the newest backup (the zero time for none) and the result of the last attempt.
	Backup(last time.Time, bytes int64, err error)
	// RESTAnswered reports a request to Discord: the response's status (0 for none), its latency, and
	// how long the request waited for rate limits.
	RESTAnswered(bot string, status int, took, waited time.Duration)
}

// Options configure a node.
type Options struct {
	ID            string
	DataDir       string
	LogStore      store.Kind // where DataDir keeps the Raft log; "" leaves it where it is
	ClusterAddr   string     // host:port that the node binds for other nodes
	AdvertiseAddr string     // host:port that others reach it under; "" for the bound one
	HTTPAddr      string     // host:port of the admin API
	// ServerAddrs are the addresses that the servers around the node bind, by their flags.
	ServerAddrs map[string]string
	// OutsideKeys seal the key under which DataDir is encrypted. Without them that key lies unencrypted in DataDir.
	OutsideKeys datakey.Outside
	// ClusterName is shown in the status and the console, so that people tell clusters apart. Nothing depends on it.
	ClusterName string
	// Bootstrap makes a cluster of one out of a fresh directory.
	Bootstrap bool
	// Join lists cluster addresses of nodes to join, tried in turn. A member also uses them to find
	// peers whose addresses have changed.
	Join []string
	// FoundingPause is how long a cluster that this node has just bootstrapped waits before it runs its
	// bots, so that an older cluster with this node as a member can claim it.
	FoundingPause time.Duration
	// BootstrapExpect bootstraps a cluster as soon as this many of the nodes in Join, this one included,
	// are up and none belongs to a cluster.
	BootstrapExpect int
	// SyncNodes must be up before the bots start. This applies if this node leads and no bot runs in
	// the cluster yet, and for at most SyncTimeout.
	SyncNodes   []string
	SyncTimeout time.Duration
	// Clock is the wall clock by which timers fire, schedules run and keys expire. It is for tests, whose
	// nodes share it; nil for the machine's, checked against the other voters'.
	Clock func() time.Time
	// Excused returns how much of the time since a moment doesn't count towards an interaction's three seconds. It is
	// for tests on a busy machine; nil for none.
	Excused func(since time.Time) time.Duration
	// Weight is the node's share of the shards relative to the others'. A node of weight
	// 0 gets only shards that no node with a weight can have.
	Weight uint32
	// MaxShards bounds the shards that the node is given; 0 is no bound.
	MaxShards uint32
	// Insecure permits plain TCP to other nodes beyond loopback.
	Insecure bool
	// ClusterTLS enables TLS between the nodes on loopback, too. Beyond loopback TLS is on unless
	// Insecure is set. It also gives TLS to a cluster without it, if this is its only node.
	ClusterTLS bool
	// JoinToken gets this node a certificate when it joins; it implies ClusterTLS.
	JoinToken string
	// ReadJoinToken, if set, replaces JoinToken. It is called at each attempt to join an address in
	// Join.
	ReadJoinToken func() (string, error)
	Version       string
	Bots          []*Bot
	Timeouts      consensus.Timeouts
	// CaptureCrashes has a crash of the process written to DataDir, and reported at the next start. It is for a node
	// that has its process to itself.
	CaptureCrashes bool
	// Memory, if set, replaces DataDir: for tests of a bot.
	Memory *Memory
	// Network makes the sockets to other nodes and to Discord; nil for the machine's network. The admin
	// API isn't part of the node and doesn't use it.
	Network transport.Network
	// MaxBacklog bounds the bytes that wait for the bots' handlers; at the bound, reading from Discord
	// pauses. 0 is no bound. It must be equal on all nodes.
	MaxBacklog int64
	// RenewSilent makes a shard of this node begin a new session if it stops getting a kind of event
	// that other shards still get.
	RenewSilent bool
	// Variables are a Go bot's environment variables whose values the node hides, as NAME=value.
	Variables []string
	// RequireIntents stops a shard of this node if Discord takes a privileged intent away.
	RequireIntents bool
	// NoRoutePauses sends each request, however often Discord has refused its route, and waits for any slow mode.
	NoRoutePauses  bool
	HandlerTimeout time.Duration
	// StopTimeout bounds how long Stop waits for shards to move away.
	StopTimeout time.Duration
	// HandlerDrainTimeout bounds how long Stop waits for running handlers.
	HandlerDrainTimeout time.Duration
	// Backup has the node save backups while it leads.
	Backup backup.Schedule
	// Stories says what the node keeps of what became of events; nil for the defaults.
	Stories *story.Limits
	// Logs says what the node keeps of its workers' output; nil for the defaults.
	Logs *botlog.Limits
	// Secrets are hidden in that output, besides the bots' tokens and those of Hide.
	Secrets []string
	// Alerts says where the node tells of new errors, and of a cluster that isn't ok.
	Alerts alert.Options
	// TracingEnv reads the variables that say where OpenTelemetry spans go, as os.Getenv does; nil for no spans.
	TracingEnv func(name string) string
	// HoldRules keeps newer rules than these from coming into force until an operator finalizes the
	// upgrade; 0 for no limit.
	HoldRules uint64
	// HoldBots makes a cluster that this node bootstraps begin with its bots held offline. The node needs no token
	// then. A restore at this node holds the bots, too.
	HoldBots bool
	// HashEvery is how many entries lie between two comparisons of the nodes'
	// states, equal on all nodes; 0 for fsm.DefaultHashEvery. For tests.
	HashEvery uint64
	// SegmentBytes is the size of a file of the log; 0 for the default. For tests, which start many nodes.
	SegmentBytes int
	// WrapStore is that of consensus.Options. For tests, which slow a node's disk down.
	WrapStore func(*store.Store)
	// Metrics may be nil.
	Metrics Metrics
	// Inspect adds files to this node's part of a debug bundle (DebugBundle). May be nil.
	Inspect report.Inspector
	// ForgetLog drops the lines of the log that the process keeps in memory, after `botnode forget`. May be nil.
	ForgetLog func()
	// Hide removes the programs' secrets from what their handlers say, before the node stores or shows it.
	// May be nil.
	Hide   func(string) string
	Logger *zap.Logger
	// Fatal is called when the node must not go on: its log can't be written,
	// or its state can't be trusted. The process has to end.
	Fatal func(error)
}

// LoggerWithID returns the logger for all lines of the node's process. Their first field is the node's id, by which
// `botnode logs` tells them from the lines of a Go bot's own logger.
func (o *Options) LoggerWithID() *zap.Logger { return o.Logger.With(zap.String("node", o.ID)) }

// ErrNoToken is returned by New for a bot without a token, if the cluster can't supply one either.
var ErrNoToken = errors.New("no bot token: set BOTNODE_TOKEN or DISCORD_TOKEN, or pass --token-file. " +
	"If the cluster uses TLS, you can instead store the token with `botnode bot-token set`")

// ErrLogMissing is returned by New for a directory that belongs to a cluster and has no log.
var ErrLogMissing = cluster.ErrLogMissing

func (o *Options) validate() error {
	if o.ID == "" {
		return errors.New("a node id is required: set --id")
	}
	if o.DataDir == "" && o.Memory == nil {
		return errors.New("a data directory is required: set --data-dir")
	}
	if o.Bootstrap && len(o.Join) > 0 {
		return errors.New("--bootstrap and --join are mutually exclusive: bootstrap one node, join the others")
	}
	if o.BootstrapExpect > 0 && len(o.Join) == 0 {
		return errors.New("--bootstrap-expect requires --join with the addresses of the nodes to wait for")
	}
	names := make(map[string]bool)
	for _, b := range o.Bots {
		if b.Name == "" || names[b.Name] {
			return fmt.Errorf("invalid bot name %q: must be non-empty and unique", b.Name)
		}
		if len(b.Name) > fsm.MaxBotName {
			return fmt.Errorf("bot name must be at most %d bytes; %.20q... has %d", fsm.MaxBotName, b.Name, len(b.Name))
		}
		names[b.Name] = true
	}
	if o.Logger == nil {
		o.Logger = zap.NewNop()
	}
	if o.Hide == nil {
		o.Hide = redact.New(nil)
	}
	if o.Logs == nil {
		o.Logs = new(botlog.DefaultLimits())
	}
	if o.Stories == nil {
		o.Stories = new(story.DefaultLimits())
	}
	if o.HandlerDrainTimeout == 0 {
		o.HandlerDrainTimeout = DefaultHandlerDrainTimeout
	}
	if o.StopTimeout == 0 {
		o.StopTimeout = 15 * time.Second
	}
	if o.Timeouts == (consensus.Timeouts{}) {
		o.Timeouts = consensus.Fast()
	}
	if o.Fatal == nil {
		o.Fatal = func(err error) { panic(err) }
	}
	return nil
}

// hashInterval is how often a leader checks whether the nodes' states are due to be compared: more often if tests have
// set HashEvery.
func (o *Options) hashInterval() time.Duration {
	if o.HashEvery > 0 {
		return time.Second / 20
	}
	return time.Second
}
