package node

import (
	"context"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/node/peers"
)

// tryDiscordKind is the request that a node try Discord's API. Its ID is the bot's name.
const tryDiscordKind = "try-discord"

func (n *Node) answerTryDiscord(ctx context.Context, req peers.Request) (peers.Answer, error) {
	if !n.bots.TryDiscord(ctx, req.ID) {
		return peers.Answer{Refused: "this node doesn't reach Discord either"}, nil
	}
	return peers.Answer{}, nil
}

// OtherReachesDiscord asks all other nodes at once, and returns at the first success.
func (v botsView) OtherReachesDiscord(ctx context.Context, bot string) bool {
	others := v.n.peers.Others()
	results := make(chan error, len(others))
	for _, id := range others {
		v.n.wg.Go(func() {
			addr, _ := v.n.peers.Reach(id) // the request fails without one
			_, err := v.n.peers.Ask(ctx, addr, peers.Request{Kind: tryDiscordKind, ID: bot})
			results <- err
		})
	}
	for range others {
		if <-results == nil {
			return true
		}
	}
	return false
}

// resignEvery is how often a leader that lacks Discord looks for a successor.
const resignEvery = 2 * time.Second

// resignWithoutDiscord gives the leadership to a node that has Discord, once this one lacks it. Only the leader
// registers a bot's commands, for example. ctx ends with the leadership.
func (n *Node) resignWithoutDiscord(ctx context.Context) {
	r := n.raft.Load()
	pause.Every(ctx, resignEvery, func(time.Time) {
		var successors []string
		n.View(func(s *fsm.State) {
			if s.LacksDiscord(n.self) {
				successors = s.NodesWithDiscord()
			}
		})
		for _, id := range successors {
			// A node with a slow line would give the leadership away again.
			if !r.IsLineSlow(id) && r.TransferLeadership(ctx, id) == nil {
				n.log.Info("gave the leadership to a node that reaches Discord", zap.String("to", id))
				return
			}
		}
	})
}
