package peers

import (
	"context"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/replica"
)

// FollowAddresses keeps the addresses in Raft's configuration current while this node leads. Containers
// restart with new addresses, and a starting node may have only the configuration to find the cluster
// by.
func (p *Peers) FollowAddresses(ctx context.Context) {
	pause.Every(ctx, time.Second, func(time.Time) {
		r := p.o.Raft()
		for {
			s, ok := nextMove(r.Servers(), p.liveAddr)
			if !ok || ctx.Err() != nil {
				return
			}
			once, cancel := context.WithTimeout(ctx, replica.Timeout)
			err := readdress(once, r, s)
			cancel()
			if err != nil {
				return // tried again at the next tick
			}
			p.o.Log.Info("updated a node's address", zap.String("peer", s.ID), zap.String("addr", s.Addr))
		}
	})
}

// nextMove returns the next server whose address is to change, with its new address. present says where a node is now.
// Two servers can't have the same address. So if the new address is still recorded for another server, that server is
// changed first, and gets a placeholder if nobody knows where it is.
func nextMove(servers []consensus.Server, present func(id string) (string, bool)) (consensus.Server, bool) {
	holder := make(map[string]consensus.Server)
	for _, s := range servers {
		holder[s.Addr] = s
	}
	var blocked *consensus.Server
	for _, s := range servers {
		addr, known := present(s.ID)
		if !known || addr == s.Addr {
			continue
		}
		other, held := holder[addr]
		if !held {
			s.Addr = addr
			return s, true
		}
		blocked = &other
	}
	if blocked == nil {
		return consensus.Server{}, false
	}
	return withPlaceholder(*blocked), true
}

// FreeAddr frees a server's address for another node that now listens there.
func FreeAddr(ctx context.Context, r *consensus.Raft, s consensus.Server) error {
	return readdress(ctx, r, withPlaceholder(s))
}

// withPlaceholder returns s with a placeholder address, because another node has taken its own.
func withPlaceholder(s consensus.Server) consensus.Server {
	s.Addr = s.ID + ".moved.invalid:1"
	return s
}

// readdress gives a server another address.
func readdress(ctx context.Context, r *consensus.Raft, s consensus.Server) error {
	if s.Voter {
		return r.AddVoter(ctx, s.ID, s.Addr)
	}
	return r.AddNonvoter(ctx, s.ID, s.Addr)
}
