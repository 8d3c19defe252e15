package cluster

import (
	"context"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/node/peers"
)

// removedCheck is how often a node without a leader asks whether it was removed.
const removedCheck = time.Second

// Removed reports whether others say that the node was removed.
func (m *Member) Removed() bool { return m.removed.Load() }

// followRemoval detects that this node was removed from its cluster, until ctx ends. If the node was down at the time,
// its own log may not show the removal, and without TLS no peer refuses its connections. It would then wait for a
// leader forever.
func (m *Member) followRemoval(ctx context.Context) {
	var since time.Time // since when the node has looked removed
	pause.Every(ctx, removedCheck, func(now time.Time) {
		member := m.o.State.Member()
		notJoinedYet := m.o.ClusterID.Get() == "" || m.o.Identity.AwaitsVote() || m.o.Identity.Joining() != ""
		hasLeader := member && m.o.Raft.Leader().Known
		if notJoinedYet || hasLeader {
			since = time.Time{}
			m.removed.Store(false)
			return
		}
		if since.IsZero() { // wait a tick: an election may end, and a rejoining node is briefly removed
			since = now
			return
		}
		if m.Removed() {
			return
		}
		if !member || m.askIfRemoved(ctx) {
			m.removed.Store(true)
			m.o.Log.Error("this node was removed from its cluster: "+
				"move its data directory aside, start the node with an empty one, and join again",
				zap.String("code", "removed"), zap.String("cluster", m.o.ClusterID.Get()))
		}
	})
}

// askIfRemoved asks the other members whether this node was removed.
func (m *Member) askIfRemoved(ctx context.Context) (removed bool) {
	for _, s := range m.o.Raft.Servers() {
		addr, known := m.o.Peers.Reach(s.ID)
		if s.ID == m.o.Raft.ID() || !known {
			continue
		}
		once, cancel := context.WithTimeout(ctx, 2*time.Second)
		a, err := m.o.Peers.Ask(once, addr, peers.Request{Kind: "member", ID: m.o.Raft.ID()})
		cancel()
		if err == nil && a.Removed {
			return true
		}
	}
	return false
}

// answerIfRemoved tells another node whether it was removed. It catches up with the log first: a lagging node wouldn't
// know a new member yet, and would call it removed.
func (m *Member) answerIfRemoved(ctx context.Context, req peers.Request) (peers.Answer, error) {
	if m.o.State.Sync(ctx) != nil {
		return peers.Answer{}, nil
	}
	return peers.Answer{Removed: !m.o.Peers.IsMember(req.ID)}, nil
}
