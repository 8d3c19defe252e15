package node

import (
	"context"
	"time"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/node/backup"
	"github.com/botnode/botnode/node/bots"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/node/report"
	"github.com/botnode/botnode/node/shardops"
	"github.com/botnode/botnode/shard"
	"github.com/botnode/botnode/transport"
)

// clusterView is what package shard sees of consensus and of the other nodes.
type clusterView struct{ n *Node }

// Leader implements shard.Cluster.
func (c clusterView) Leader() (string, bool) {
	r := c.n.raft.Load()
	if r == nil {
		return "", false
	}
	l := r.Leader()
	return l.ID, l.Known
}

// Verify implements shard.Cluster.
func (c clusterView) Verify(ctx context.Context, term uint64) error {
	r := c.n.raft.Load()
	if r == nil {
		return peers.ErrStarting
	}
	return r.VerifyTerm(ctx, term)
}

// Term implements shard.Cluster.
func (c clusterView) Term() uint64 {
	r := c.n.raft.Load()
	if r == nil {
		return 0
	}
	return r.Term()
}

// Vouch implements shard.Cluster.
func (c clusterView) Vouch(term uint64) bool { return c.n.raft.Load().Vouch(term) }

// Vouched implements shard.Cluster.
func (c clusterView) Vouched(id string, term uint64) bool { return c.n.raft.Load().Vouched(id, term) }

// LeadsAlone implements shard.Cluster.
func (c clusterView) LeadsAlone() bool {
	r := c.n.raft.Load()
	return r != nil && r.LeadsAlone()
}

// Lag implements shard.Cluster.
func (c clusterView) Lag(id string) time.Duration { return c.n.raft.Load().Progress()[id].Lag() }

// Call implements shard.Cluster.
func (c clusterView) Call(ctx context.Context, id string, msg []byte) ([]byte, error) {
	return c.n.peers.Call(ctx, id, methodShard, msg)
}

// botsView is what the bots see of their node.
type botsView struct{ n *Node }

var _ bots.Node = botsView{}

// Fresh implements bots.Node, as do the methods that follow.
func (v botsView) Fresh() bool { return v.n.manager.Fresh() }

// Leader returns the leader that the node knows.
func (v botsView) Leader() consensus.Leader { return v.n.late.Leader() }

// Alone reports whether the cluster has no other node.
func (v botsView) Alone() bool { return len(v.n.raft.Load().Servers()) < 2 }

// Call asks another node.
func (v botsView) Call(ctx context.Context, id string, m transport.Method, msg []byte) ([]byte, error) {
	return v.n.peers.Call(ctx, id, m, msg)
}

// TokenReplaced notifies the shard manager.
func (v botsView) TokenReplaced(bot string) { v.n.manager.TokenReplaced(bot) }

// backupView is what the backups see of their node.
type backupView struct{ n *Node }

var _ backup.Node = backupView{}

// Voter implements backup.Node, as do the methods that follow.
func (v backupView) Voter() bool { return v.n.peers.IsVoter() }

// Establish sets the cluster up.
func (v backupView) Establish(term uint64) bool { return v.n.member.Leader().SetUp(v.n.ctx, term) }

// KnownRules returns the newest rules that all nodes know.
func (v backupView) KnownRules() (uint64, bool) { return v.n.member.Leader().KnownRules() }

// RulesLimit returns the newest rules that no node holds back.
func (v backupView) RulesLimit() uint64 { return v.n.member.Leader().RulesLimit() }

// Accounts returns the bots of this node's program, as its settings and tokens have them.
func (v backupView) Accounts() map[string]backup.Account {
	all := make(map[string]backup.Account)
	for _, b := range v.n.o.Bots {
		all[b.Name] = backup.Account{API: b.Seed.API, User: v.n.bots.UserID(b.Name)}
	}
	return all
}

// Addrs returns where the cluster's nodes are reached.
func (v backupView) Addrs() (addrs []string) {
	for _, s := range v.n.raft.Load().Servers() {
		addrs = append(addrs, s.Addr)
	}
	return addrs
}

// ClusterAt asks a node of any cluster for that cluster's id.
func (v backupView) ClusterAt(ctx context.Context, addr string, useTLS bool) (string, error) {
	return v.n.member.ClusterAt(ctx, addr, useTLS)
}

// Lead makes this node the leader, and returns its term.
func (v backupView) Lead(ctx context.Context) (uint64, error) {
	return v.n.member.Leader().Acquire(ctx)
}

// shardsView is what package shardops sees of the node.
type shardsView struct {
	*peers.Peers
	*report.Cluster
	*shard.Manager
}

var _ shardops.Node = shardsView{}

// BackupNames implements backup.Node.
func (v backupView) BackupNames(ctx context.Context) []string {
	return v.n.catalog.Names(ctx)
}
