package node

import (
	"context"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/node/cluster"
)

// openMember creates the component that takes this node, and others, into a cluster and out of it.
func (n *Node) openMember() {
	o := cluster.Options{
		Self: n.self, Dir: n.o.stateDir(), HTTPAddr: n.o.HTTPAddr,
		Bootstrap: n.o.Bootstrap, BootstrapExpect: n.o.BootstrapExpect, BootstrapPause: n.o.FoundingPause,
		Join: n.o.Join, JoinToken: n.o.JoinToken, ReadJoinToken: n.o.ReadJoinToken,
		Weight: n.o.Weight, MaxShards: n.o.MaxShards, Handlers: n.o.handlers(n.self),
		HoldRules: n.o.HoldRules, HoldBots: n.o.HoldBots,
		ClusterID: &n.clusterID, Identity: n.identity, Gossip: n.gossip, Transport: n.transport, Raft: n.raft.Load(),
		State: n.Replica, Manager: n.manager, Peers: n.peers, Keys: n.keys, Bots: n.bots, Log: n.log,
		Encrypt: n.encrypt, Open: n.openPrograms, ProposeInTerm: n.late.Lead, Fatal: n.o.Fatal,
		Life: n.ctx, Go: n.run,
	}
	for _, b := range n.o.Bots {
		o.Seeds = append(o.Seeds, cluster.BotSeed{Name: b.Name, Config: b.Seed})
	}
	n.member = cluster.New(o)
	n.cleanups.Add("claims", n.member.Close)
}

// Join makes this node join the cluster of the node at peer; see admin.Member.
func (n *Node) Join(ctx context.Context, peer, token string, stage func(string)) (api.JoinResult, error) {
	return n.member.Join(ctx, peer, token, stage)
}

// Leave hands everything over and removes this node from its cluster.
func (n *Node) Leave(ctx context.Context) error { return n.member.Leave(ctx) }

// SetWorkers sets the function that hands the workers of this node over to other nodes, before the node leaves its
// cluster.
func (n *Node) SetWorkers(handOver func()) { n.member.SetWorkers(handOver) }

// Registered reports whether this process is up in the state that this node has applied.
func (n *Node) Registered() bool { return n.member.Registered() }

// StoodDown returns a channel that is closed when the node turns out to belong to an older cluster than the one that it
// has bootstrapped. The node does no more work then, and Elsewhere says which cluster it has to join.
func (n *Node) StoodDown() <-chan struct{} { return n.member.StoodDown() }

// Elsewhere returns the cluster that this node has stood down for.
func (n *Node) Elsewhere() cluster.Elsewhere { return n.member.Elsewhere() }

// Left is closed when the node has left its cluster and should end.
func (n *Node) Left() <-chan struct{} { return n.member.Left() }
