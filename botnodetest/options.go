package botnodetest

import (
	"time"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/events/deferral"
)

// Option configures Start.
type Option func(*options)

type options struct {
	nodes   int
	shards  int
	disk    bool
	timeout time.Duration
	discord []func(*sim.Options)
}

// Nodes sets the number of nodes; the default is 1. They are named node1, node2 and so on. A
// cluster of three survives one dead node at a time.
func Nodes(n int) Option { return func(o *options) { o.nodes = n } }

// Shards sets the number of shards; the default is 1. Guild i belongs to shard i modulo n, so with
// n guilds each shard has one.
func Shards(n int) Option { return func(o *options) { o.shards = n } }

// OnDisk keeps the nodes' state in temporary directories, as in production, rather than in memory. It is slower, since
// writes wait for fsync.
func OnDisk() Option { return func(o *options) { o.disk = true } }

// Timeout sets how long a step may take before it fails the test; the default is 30 s.
func Timeout(d time.Duration) Option { return func(o *options) { o.timeout = d } }

// Latency sets how long each REST request of the bot takes. The default is zero, so that tests take
// milliseconds. Discord takes 50 to 250 ms; use such a value to test what a handler does while it
// waits for a response.
func Latency(d time.Duration) Option {
	if d <= 0 {
		d = -1 // the simulator reads 0 as its default latency
	}
	return Discord(func(o *sim.Options) { o.Latency = d })
}

// Permissions invites the bot with these permissions in addition to those of @everyone, and enables Discord's
// permission checks for users. In each guild, the first of [Cluster.Users] is the owner, who also acts when a test
// names no user. The second is a moderator. Both rank above the bot. A user who lacks a command's default member
// permissions can't run it.
//
// Without this option the bot has all permissions, users aren't checked, and each user has the permissions of
// @everyone.
func Permissions(p dgo.Permissions) Option {
	return Discord(func(o *sim.Options) {
		o.AllRights = false
		o.BotPermissions = sim.Permissions(p) | sim.ViewChannel // the simulator reads 0 as its default
	})
}

// Discord configures the simulated Discord: the size of its guilds, its limits, and behavior that
// Discord leaves undocumented. By default there are no limits, and two guilds (one per shard if
// there are more shards) of ten members each.
func Discord(f func(*sim.Options)) Option {
	return func(o *options) { o.discord = append(o.discord, f) }
}

func collect(opts []Option) options {
	o := options{nodes: 1, shards: 1, timeout: 30 * time.Second}
	for _, f := range opts {
		f(&o)
	}
	return o
}

// world returns the simulator's options.
func (o *options) world() sim.Options {
	w := sim.Options{
		Guilds: max(2, o.shards), Members: 10, Shards: o.shards, MaxConcurrency: o.shards,
		GlobalLimit: -1, NoRouteLimits: true, ReplayBuffer: -1, Latency: -1, AllRights: true,
	}
	for _, f := range o.discord {
		f(&w)
	}
	w.KeepShown = true
	w.IsStub = deferral.IsStub
	return w
}
