package node

import (
	"cmp"
	"context"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node/admit"
	"github.com/botnode/botnode/node/claim"
	"github.com/botnode/botnode/node/found"
	"github.com/botnode/botnode/node/join"
	"github.com/botnode/botnode/node/lead"
	"github.com/botnode/botnode/node/leave"
	"github.com/botnode/botnode/node/register"
)

// openEntry creates the parts that bring this node, and others, into a cluster.
func (n *Node) openEntry() {
	r := n.raft.Load()
	advice := found.Advice{Keys: n.keys, HTTPAddr: n.o.HTTPAddr}
	n.founding = &found.Founding{State: n.Replica, Dir: n.o.stateDir(), Pause: n.o.FoundingPause, Lacks: n.bots.LacksToken}
	n.claims = claim.New(claim.Options{
		ID: n.o.ID, ClusterID: n.ClusterID, State: n.Replica, Transport: n.transport, Raft: r, Tokens: n.bots.Tokens,
		Node: claimView{n.peers, n.founding, n.manager}, Log: n.log,
	})
	n.acquired("claims", n.claims.Close)
	n.openLeader()
	n.registrar = register.New(register.Options{
		Up:      fsm.Up{Node: n.self, Weight: n.o.Weight, MaxShards: n.o.MaxShards},
		Program: n.o.handlers(n.self), State: n.Replica, Raft: r, Founding: n.founding, Lacks: n.bots.LacksToken, Fatal: n.o.Fatal, Log: n.log,
		Open: n.openPrograms,
	})
	n.founder = found.New(found.Options{
		Cluster: &n.cluster, Founding: n.founding, Join: n.o.Join, Identity: n.identity, Keys: n.keys, Raft: r, Transport: n.transport,
		Claims: n.claims, Advice: advice, Joins: &n.joins, Ready: func() bool { _, ok := n.established(); return ok }, Counted: n.registrar.Registered, Go: n.run, Log: n.log,
		Prepare: func() error { return n.encryptUnder(cmp.Or(n.o.HoldRules, fsm.KnownRules)) },
	})
	n.joiner = join.New(join.Options{
		Self: n.self, Bootstrap: n.o.Bootstrap, Join: n.o.Join, Expect: n.o.BootstrapExpect, Token: n.o.JoinToken, ReadToken: n.o.ReadJoinToken,
		Cluster: &n.cluster, Founder: n.founder, Advice: advice, State: n.Replica, Identity: n.identity, Keys: n.keys, Raft: r,
		Claims: n.claims, Transport: n.transport, Peers: n.peers, Joins: &n.joins, Life: n.ctx, Go: n.run, Log: n.log,
		Prepare: n.encryptUnder,
	})
	n.gate = admit.New(admit.Options{
		ID: n.o.ID, Addr: n.transport.Addr, Cluster: &n.cluster, Founder: n.founder, State: n.Replica, Identity: n.identity, Raft: r,
		Members: n.members, Peers: n.peers, Joins: &n.joins, Rules: &n.rules, Log: n.log,
	})
}

// openLeader creates the part that carries out the leader's duties.
func (n *Node) openLeader() {
	duties := lead.Options{
		ID: n.o.ID, ClusterID: n.ClusterID, State: n.Replica, Raft: n.raft.Load(), Members: n.members, Keys: n.keys,
		HoldRules: n.o.HoldRules, HoldBots: n.o.HoldBots, Propose: n.late.Lead, Joins: &n.joins,
		Rules: &n.rules, Log: n.log,
	}
	for _, b := range n.o.Bots {
		duties.Bots = append(duties.Bots, lead.Bot{Name: b.Name, Seed: b.Seed})
	}
	n.leader = lead.New(duties)
}

// established reports whether this node leads a cluster that is set up, and in which term.
func (n *Node) established() (term uint64, ok bool) {
	term, ok = n.raft.Load().Established()
	return term, ok && n.leader.Founded()
}

// openExit creates the parts that take this node out of its cluster.
func (n *Node) openExit() {
	r := n.raft.Load()
	n.leaver = leave.New(leave.Options{
		Self: n.self, State: n.Replica, Raft: r, Manager: n.manager, Members: n.members, Peers: n.peers, Remainder: n.gate.Remainder, Log: n.log,
	})
	n.removal = &leave.Removal{ClusterID: n.ClusterID, State: n.Replica, Identity: n.identity, Raft: r, Peers: n.peers, Log: n.log}
}

// member implements admin.Member.
type member struct {
	*found.Founder
	*join.Joiner
	*leave.Leaver
}

// Join makes this node join the cluster of the node at peer; see admin.Member.
func (n *Node) Join(ctx context.Context, peer, token string, stage func(string)) (admin.JoinResult, error) {
	return n.joiner.Join(ctx, peer, token, stage)
}

// Leave hands everything over and removes this node from its cluster.
func (n *Node) Leave(ctx context.Context) error { return n.leaver.Leave(ctx) }

// SetWorkers tells the node how the workers that run through it are handed over, before it leaves its cluster.
func (n *Node) SetWorkers(handOver func()) { n.leaver.SetWorkers(handOver) }
