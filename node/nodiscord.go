package node

import (
	"context"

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
