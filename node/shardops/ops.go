// Package shardops (not public API) carries out operators' commands on shards: it moves them to a node, disconnects and
// connects them, renews their sessions, and raises their number.
package shardops

import (
	"context"
	"fmt"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/node/bots"
	"github.com/botnode/botnode/node/status"
	"github.com/botnode/botnode/replica"
)

// Options configure Ops.
type Options struct {
	State     *replica.Replica
	ClusterID func() string
	Bots      *bots.Bots
	Node      Node
	Log       *zap.Logger
}

// Node is what Ops needs from its node.
type Node interface {
	// CheckMember returns an error unless a node of that id is a member of the cluster.
	CheckMember(id string) error
	// Dead reports whether gossip considers a node dead.
	Dead(id string) bool
	// Reports returns the reports of all nodes that answer in time.
	Reports(ctx context.Context) map[string]status.Report
	// BacklogBound is the size of the backlog, in bytes, at which no session begins; 0 for no bound.
	BacklogBound(s *fsm.State) int64
}

// Ops carries out the commands.
type Ops struct{ Options }

var (
	_ admin.Placer   = (*Ops)(nil)
	_ admin.Sessions = (*Ops)(nil)
)

// New returns the Ops of a node.
func New(o Options) *Ops { return &Ops{o} }

// KeyOf returns the key of a bot's shard under the shard count in force.
func KeyOf(r *replica.Replica, bot string, index int) (key fsm.ShardKey, err error) {
	err = errs.ErrUnknownBot
	r.View(func(s *fsm.State) {
		b := s.Bot(bot)
		if b == nil {
			return
		}
		key = fsm.ShardKey{Layout: b.Layout, Index: uint32(index)}
		err = nil
		if _, ok := b.Shard(key); !ok || index < 0 {
			err = errs.WithHint(fmt.Errorf("%w: %d", errs.ErrUnknownShard, index),
				"`botnode shard list` shows the shards")
		}
	})
	return key, err
}
