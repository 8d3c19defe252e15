package node

import (
	"context"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node/peers"
)

// upgrades implements admin.Upgrades.
type upgrades struct{ n *Node }

// Finalize has the leader bring the rules of this version into force.
func (u upgrades) Finalize(ctx context.Context) (admin.Finalized, error) {
	var out admin.Finalized
	if err := u.n.AwaitLeader(ctx); err != nil {
		return out, err
	}
	u.n.View(func(s *fsm.State) { out.Before, out.Rules = s.Rules, fsm.KnownRules })
	if out.Before == out.Rules {
		return out, nil
	}
	// A leader of an older version doesn't know the request, and couldn't say what is missing.
	if err := u.n.leader.Upgraded(); err != nil {
		return out, err
	}
	if _, err := u.n.peers.AskLeader(ctx, peers.Request{Kind: "finalize"}); err != nil {
		return out, err
	}
	return out, u.n.Await(ctx, func(s *fsm.State) bool { return s.Rules >= out.Rules })
}

// answer serves the request of Finalize at the leader, where no joiner can be admitted meanwhile.
func (u upgrades) answer(ctx context.Context, _ peers.Request) (peers.Answer, error) {
	if _, leads := u.n.established(); !leads {
		return peers.Answer{Refused: "the leader has changed", Hint: "try again", Retryable: true}, nil
	}
	return peers.Answer{}, u.n.leader.Finalize(ctx)
}
