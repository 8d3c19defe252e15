package shard

import (
	"context"
	"errors"
	"net"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/shard/protocol"
)

// ErrTooLarge is wrapped in a Proposer's error if the command is too large for the log.
var ErrTooLarge = errors.New("too large for the Raft log")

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
//
// Verify, Term, Vouched and Vouch serve the requests for freshness. A node may act only while a leader has recently
// answered such a request, and a leader may answer only if it is sure that it still leads. The sender puts its Term
// into the request. The leader calls Vouched, and Verify if that isn't enough. The sender calls Vouch on the answer.
type Cluster interface {
	// Leader returns the id of the leader that this node knows.
	Leader() (id string, known bool)
	// Verify returns nil if this node still led in the given term at some time after the call began.
	Verify(ctx context.Context, term uint64) error
	// Term returns this node's Raft term. A node that sends its term with a request thereby says that it has not voted
	// for the leader of any later term.
	Term() uint64
	// Vouched is called on the leader, for a request that the node id has sent with a term. It reports whether that
	// request alone proves that this node led in that term when the request was sent. It does if the two nodes are a
	// majority of the voters, since no later leader can have been elected without one of them. The caller then needn't
	// call Verify, which asks the other nodes.
	Vouched(id string, term uint64) bool
	// Vouch is called on the sender of a request when the leader has answered. term is the one that was sent. Vouch
	// reports whether this node is still in that term, and so may rely on the answer.
	Vouch(term uint64) bool
	// LeadsAlone reports whether this node leads, and is the only voter.
	LeadsAlone() bool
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
	// Info asks Discord for the bot's gateway and its session start limit. An error wraps ErrBadResponse if Discord was
	// reached.
	Info func(ctx context.Context) (GatewayInfo, error)
	// Denied, if set, asks Discord which privileged intents the bot's application may not have.
	Denied func(ctx context.Context) (discord.Intents, error)
	// MemberCounts, if set, asks Discord for the numbers of members of some guilds whose ids are above after. next is
	// the value of after for the following page, or 0 if there is none.
	// part is the shard parameter of the request, or AllGuilds.
	MemberCounts func(
		ctx context.Context, part int, after discord.Snowflake,
	) (page []fsm.MemberCount, next discord.Snowflake, err error)
	// UserAgent is sent when a gateway connection is opened.
	UserAgent string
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
	// FollowWorker gives the leadership to the worker's node, whose id it gets. May be nil.
	FollowWorker func(ctx context.Context, id string)
	// DelayIdentify is passed on to protocol.Leader.DelayIdentify. May be nil.
	DelayIdentify func(*fsm.Bot) bool
	// Wall is the clock by which events get their age; nil means time.Now.
	Wall func() time.Time
	// Clock is the bots' clock, which tests advance; nil means Wall.
	Clock func() time.Time
	// Reached returns the time up to which timers fire, schedules run and keys expire, or the zero time if that isn't
	// known. On a node it is a time that a majority of the nodes' clocks has reached, so t may lie behind the true
	// time. sure says that it doesn't: t can be taken for the true time. If Reached is nil, Clock is used.
	Reached func() (t time.Time, sure bool)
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
	// Stopped reports whether another node's process has ended as planned. May be nil.
	Stopped func(fsm.NodeRef) bool
	// Linked reports whether another node's process is known to be alive. May be nil.
	Linked func(fsm.NodeRef) bool
	// CapturesCrashes says that a node calls AnnounceCrashedRun after a crash, so that it is worth waiting for.
	CapturesCrashes bool
	// Hide removes secrets from the errors and panics of handlers. May be nil.
	Hide func(string) string
	// Observer may be nil.
	Observer Observer
	// Stories, if set, gets the records of arrivals and runs, until Stop returns.
	Stories story.Recorder
	// StoryText adds the texts of messages to those records.
	StoryText bool
	Logger    *zap.Logger
}

// Schedule is protocol.Schedule. The alias stays because the first release used this name for the elements of
// node.Program.Schedules.
type Schedule = protocol.Schedule
