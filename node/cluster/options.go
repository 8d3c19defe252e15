package cluster

import (
	"context"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node/bots"
	"github.com/botnode/botnode/node/keys"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/replica"
	"github.com/botnode/botnode/shard"
	"github.com/botnode/botnode/transport"
)

// Options configure a Member.
type Options struct {
	Self     fsm.NodeRef
	Dir      string // state directory; "" for memory
	HTTPAddr string // address of the admin API, for hints

	// How a node without a cluster gets one: --bootstrap, --bootstrap-expect, --join and the join token.
	Bootstrap       bool
	BootstrapExpect int
	Join            []string
	JoinToken       string
	// ReadJoinToken, if set, supplies the token at each attempt to join an address in Join.
	ReadJoinToken func() (string, error)
	// BootstrapPause is how long a new cluster waits before it runs its bots; 0 for no pause.
	BootstrapPause time.Duration

	// What the process tells the cluster when it registers.
	Weight, MaxShards uint32
	Handlers          *fsm.RegisterHandlers

	// Seeds are the bots that this node creates when it leads, unless they exist.
	Seeds []BotSeed
	// HoldRules are the newest rules that this node lets come into force by themselves; 0 for no limit.
	HoldRules uint64
	// HoldBots keeps the bots of a cluster that this node bootstraps offline, until `botnode unhold`.
	HoldBots bool

	// The other components of the node.
	ClusterID *ID
	Identity  *membership.Identity
	Gossip    *membership.Membership
	Transport *transport.Transport
	Raft      *consensus.Raft
	State     *replica.Replica
	Manager   *shard.Manager
	Peers     *peers.Peers
	Keys      *keys.Keys
	Bots      *bots.Bots
	Log       *zap.Logger

	// Encrypt is called before the node gets its first entry, so that its log is stored encrypted.
	Encrypt func() error
	// Open prepares the process for work, and reports whether the process may register. It is called once, when this
	// node has caught up with the log.
	Open func(context.Context) bool
	// ProposeInTerm proposes a command if this node still leads in the given term.
	ProposeInTerm func(term uint64, cmd []byte) func(context.Context) ([]byte, error)
	// Fatal is called when the process must end.
	Fatal func(error)
	// Life ends with the node. Go runs a function with Life as its context, and the node waits for it when it stops.
	Life context.Context
	Go   func(func(context.Context))
}

// BotSeed is a bot with its initial configuration.
type BotSeed struct {
	Name   string
	Config fsm.Config
}

// ID is the id of the cluster that a node belongs to, or is about to join. It exists before the Member,
// because the transport and the replica read it.
type ID struct{ id atomic.Value }

// Get returns the id, "" for none.
func (c *ID) Get() string {
	id, _ := c.id.Load().(string)
	return id
}

// Set sets the id.
func (c *ID) Set(id string) { c.id.Store(id) }
