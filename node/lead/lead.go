// Package lead has the leader's duties besides placing shards: it sets the cluster and its bots
// up, brings newer rules into force, and cleans up after machines that never finished joining.
package lead

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node/keys"
	"github.com/botnode/botnode/replica"
)

// Options configure a Leader.
type Options struct {
	ID        string
	ClusterID func() string
	State     *replica.Replica
	Raft      *consensus.Raft
	Members   *membership.Membership
	Keys      *keys.Keys
	Bots      []Bot
	// HoldRules are the newest rules that this node lets come into force by themselves; 0 for no limit.
	HoldRules uint64
	// HoldBots holds the bots of a cluster that this node founds.
	HoldBots bool
	// Propose proposes a command if this node still leads in the given term.
	Propose func(term uint64, cmd []byte) func(context.Context) ([]byte, error)
	// Joins is held while a machine is admitted, and Rules while it is checked against the rules in
	// force. Lock Joins first.
	Joins, Rules *sync.Mutex
	Log          *zap.Logger
}

// Bot is a bot with its initial configuration.
type Bot struct {
	Name string
	Seed fsm.Config
}

// Leader carries out a node's duties while it leads.
type Leader struct {
	Options
	grace atomic.Int64 // see SetGrace
}

// New returns the Leader of a node.
func New(o Options) *Leader {
	l := &Leader{Options: o}
	l.SetGrace(enrolGrace)
	return l
}

// SetGrace sets how long a machine that has got a certificate has to become a member.
func (l *Leader) SetGrace(d time.Duration) { l.grace.Store(int64(d)) }

// again is the pause between attempts to set the cluster up.
const again = time.Second

// Begin sets the cluster up, and reports false if ctx ended before that. ctx ends with
// the leadership.
func (l *Leader) Begin(ctx context.Context, term uint64) bool {
	return pause.Asking(ctx, again, func() bool { return l.SetUp(ctx, term) }) == nil
}

// Run carries out the duties until ctx ends with the leadership.
func (l *Leader) Run(ctx context.Context, term uint64) {
	var wg sync.WaitGroup
	wg.Go(func() { l.followRules(ctx) })
	wg.Go(func() { l.followPlacement(ctx) })
	wg.Go(func() { l.followStrays(ctx, term) })
	wg.Go(func() { l.followInterests(ctx) })
	wg.Wait()
}

// interestsLook is how often a leader polls the configurations for changes.
const interestsLook = 200 * time.Millisecond

// followInterests updates which events the journal keeps when a bot's configuration changes.
func (l *Leader) followInterests(ctx context.Context) {
	done := make(map[string]uint64) // revision of the configuration, by bot
	pause.Every(ctx, interestsLook, func(time.Time) {
		for i := range l.Bots {
			b := &l.Bots[i]
			rev := uint64(0)
			_, _ = l.State.Bot(b.Name, func(have *fsm.Bot) { rev = have.ConfigRev }) // 0 until the bot exists
			if rev == 0 || rev == done[b.Name] {
				continue
			}
			once, cancel := context.WithTimeout(ctx, 5*time.Second)
			err := l.establishInterests(once, b)
			cancel()
			if err != nil {
				l.Log.Debug("interests not established; trying again", zap.String("bot", b.Name), zap.Error(err))
				continue
			}
			done[b.Name] = rev
		}
	})
}
