package admit

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node/found"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/replica"
)

// Options configure a Gate.
type Options struct {
	ID       string
	Addr     func() string // this node's cluster address
	Cluster  *found.ClusterID
	Founder  *found.Founder
	State    *replica.Replica
	Identity *membership.Identity
	Raft     *consensus.Raft
	Members  *membership.Membership
	Peers    *peers.Peers
	// Joins is held while this node joins or answers a join. Rules is held while a joiner is checked
	// against the rules in force and admitted. Lock Joins first.
	Joins, Rules *sync.Mutex
	Log          *zap.Logger
}

// Gate answers the membership requests that nodes send to the leader.
type Gate struct {
	o      Options
	closed atomic.Bool
}

// New returns the Gate of a node.
func New(o Options) *Gate { return &Gate{o: o} }

// closing bounds Close's wait for a join in progress.
const closing = time.Second

// Close refuses all later joins: a cluster that grows while its only voter stops would have no
// majority. It waits for a join in progress.
func (g *Gate) Close(ctx context.Context) {
	g.closed.Store(true)
	bounded, cancel := context.WithTimeout(ctx, closing)
	defer cancel()
	if pause.Until(bounded, g.o.Rules.TryLock) == nil {
		g.o.Rules.Unlock()
	}
}

// Promote gives a node a vote.
func (g *Gate) Promote(ctx context.Context, req peers.Request) (peers.Answer, error) {
	addr, ok := g.o.Peers.AddrOf(req.ID)
	if !ok {
		return peers.Answer{Refused: admin.ErrUnknownNode.Error()}, nil
	}
	// A vote that is never cast counts against the majority: with one other voter, the cluster would stop.
	learner := func(s consensus.Server) bool { return s.ID == req.ID && !s.Voter }
	if slices.ContainsFunc(g.o.Raft.Servers(), learner) {
		if _, err := g.o.Raft.AwaitCurrent(ctx, req.ID); err != nil {
			return refuseUnfit(err)
		}
	}
	return peers.Answer{}, g.o.Raft.AddVoter(ctx, req.ID, addr)
}

// Demote takes a node's vote away.
func (g *Gate) Demote(ctx context.Context, req peers.Request) (peers.Answer, error) {
	if !g.o.Peers.OtherVoter(req.ID) {
		return peers.Answer{Refused: "it is the only voter: a cluster needs one", Hint: "promote another node first"}, nil
	}
	if refused, hint := g.Remainder(ctx, req.ID); refused != "" {
		return peers.Answer{Refused: refused, Hint: hint}, nil
	}
	return peers.Answer{}, g.o.Raft.Demote(ctx, req.ID)
}

// Transfer gives the leadership to the node req.ID, or to any other node if that is "".
func (g *Gate) Transfer(ctx context.Context, req peers.Request) (peers.Answer, error) {
	if req.ID == g.o.ID {
		return peers.Answer{}, nil // the target has become the leader meanwhile
	}
	if !g.o.Peers.OtherVoter(g.o.ID) {
		return peers.Answer{Refused: "no other voter could lead", Hint: "`botnode node list` shows the voters"}, nil
	}
	return refuseUnfit(g.o.Raft.TransferLeadership(ctx, req.ID))
}

// refuseUnfit turns an error about a node that can't take a role into a refusal. Other errors pass.
func refuseUnfit(err error) (peers.Answer, error) {
	var hint string
	switch {
	case errors.Is(err, consensus.ErrBehind):
		hint = "try again when it has caught up; `botnode status` shows how far it is"
	case errors.Is(err, consensus.ErrUnreachable):
		hint = "start it, or check its network; `botnode node list` shows who is up"
	case errors.Is(err, consensus.ErrNotVoter):
		hint = "`botnode node promote` it first"
	default:
		return peers.Answer{}, err
	}
	return peers.Answer{Refused: err.Error(), Hint: hint}, nil
}
