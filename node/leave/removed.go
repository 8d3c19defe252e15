package leave

import (
	"context"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/replica"
)

// removedLook is how often a node without a leader asks whether it was removed.
const removedLook = time.Second

// Removal detects that this node was removed. If the node was down at the time, its own log may not say
// so, and without TLS no peer refuses it: it would wait for a leader forever.
type Removal struct {
	ClusterID func() string
	State     *replica.Replica
	Identity  *membership.Identity
	Raft      *consensus.Raft
	Peers     *peers.Peers
	Log       *zap.Logger

	known atomic.Bool
}

// Known reports whether others say that the node was removed.
func (r *Removal) Known() bool { return r.known.Load() }

// Follow looks for a removal until ctx ends.
func (r *Removal) Follow(ctx context.Context) {
	var since time.Time // since when the node has looked removed
	pause.Every(ctx, removedLook, func(now time.Time) {
		member := r.State.Member()
		switch {
		case r.ClusterID() == "" || r.Identity.AwaitsVote() || r.Identity.Joining() != "" || member && r.Raft.Leader().Known:
			since = time.Time{}
			r.known.Store(false)
		case since.IsZero(): // wait a tick: an election may end, and a rejoining node is briefly removed
			since = now
		case !r.Known() && (!member || r.ask(ctx)):
			r.known.Store(true)
			r.Log.Error("this node was removed from its cluster: move its data directory aside, start it with an empty one, and join again",
				zap.String("code", "removed"), zap.String("cluster", r.ClusterID()))
		}
	})
}

// ask asks the other members whether this node is one.
func (r *Removal) ask(ctx context.Context) (removed bool) {
	for _, s := range r.Raft.Servers() {
		addr, known := r.Peers.Reach(s.ID)
		if s.ID == r.Raft.ID() || !known {
			continue
		}
		once, cancel := context.WithTimeout(ctx, 2*time.Second)
		a, err := r.Peers.Ask(once, addr, peers.Request{Kind: "member", ID: r.Raft.ID()})
		cancel()
		if err == nil && a.Removed {
			return true
		}
	}
	return false
}

// Answer says whether another node was removed. It syncs first: a lagging node wouldn't know a new
// member either.
func (r *Removal) Answer(ctx context.Context, req peers.Request) (peers.Answer, error) {
	if r.State.Sync(ctx) != nil {
		return peers.Answer{}, nil
	}
	return peers.Answer{Removed: !r.Peers.IsMember(req.ID)}, nil
}
