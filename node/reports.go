package node

import (
	"context"
	"io"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/node/examine"
	"github.com/botnode/botnode/node/history"
	"github.com/botnode/botnode/node/nodeops"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/node/report"
	"github.com/botnode/botnode/node/shardops"
	"github.com/botnode/botnode/node/statehash"
	"github.com/botnode/botnode/node/stories"
	"github.com/botnode/botnode/node/why"
	"github.com/botnode/botnode/shard/protocol"
)

// openReports creates the parts that report on this node and its cluster.
func (n *Node) openReports() {
	r := n.raft.Load()
	n.hashes = &statehash.Comparer{State: n.Replica, Machine: n.machine, Look: n.o.hashLook(), Log: n.log}
	n.hashes.Node = hashView{r, n.peers, n.hashes.Own}
	n.report = &report.Cluster{
		Own: &report.Own{
			Self: n.self, Version: n.o.Version, Dir: n.o.stateDir(), Started: n.started, ClusterID: n.ClusterID, State: n.Replica,
			Identity: n.identity, Raft: r, Manager: n.manager, Bots: n.bots, Backups: n.backups, Peers: n.peers,
			CatchingUp: n.registrar.CatchingUp, Told: &n.told, ClusterName: n.o.ClusterName,
		},
		HTTPAddr: n.o.HTTPAddr, Insecure: n.o.Insecure, Members: n.members, Transport: n.transport, Keys: n.keys, Hashes: n.hashes,
		Claims: n.claims, Joiner: n.joiner, Removal: n.removal, Programs: n.o.programs(), Clock: n.Now, Log: n.log,
		Holds: n.leader.Holds,
	}
	n.history = &history.History{
		ID: n.o.ID, Version: n.o.Version, Own: n.recorder, State: n.Replica, Raft: r, Manager: n.manager, Bots: n.bots,
		Names: n.o.botNames(), Peers: n.peers, Status: n.report.Status, Dir: n.o.stateDir(), Log: n.log,
		Scheduled: make(map[string][]protocol.Schedule), Clock: n.Now,
	}
	for _, b := range n.o.Bots {
		n.history.Scheduled[b.Name] = b.Schedules
	}
	n.examiner = &examine.Examiner{
		ID: n.o.ID, Dir: n.o.stateDir(), State: n.Replica, Raft: r, Members: n.members, Peers: n.peers, Keys: n.keys,
		Tokens: n.bots.Tokens, Status: n.report.Status, Inspect: n.o.Inspect,
	}
}

// handlers returns the handlers of other nodes' requests, by kind.
func (n *Node) handlers() map[string]peers.Handler {
	return map[string]peers.Handler{
		"join": n.gate.Admit, "promote": n.gate.Promote, "demote": n.gate.Demote, "remove": n.gate.Expel, "transfer": n.gate.Transfer,
		"member": n.removal.Answer, "report": n.report.Answer, "watch": n.history.Answer, "ledger": n.history.AnswerLedger,
		"examine": n.examiner.Answer, "clock": n.examiner.AnswerClock, "debug": n.examiner.AnswerPart,
		"finalize": upgrades{n}.answer, stories.Kind: n.stories.Answer,
		"hash": func(_ context.Context, req peers.Request) (peers.Answer, error) {
			own := n.hashes.Own(req.Index)
			return peers.Answer{Hash: own.Digest, Index: own.Newest}, nil
		},
	}
}

// Admin returns the backend of the node's admin API.
func (n *Node) Admin() admin.Backend {
	shards := shardops.New(shardops.Options{
		State: n.Replica, ClusterID: n.ClusterID, Bots: n.bots, Node: shardsView{n.peers, n.report, n.manager}, Log: n.log,
	})
	return admin.Backend{
		Replica: n.Replica, Reporter: reporter{n.report, n.examiner}, Member: member{n.founder, n.joiner, n.leaver},
		Nodes:  &nodeops.Ops{State: n.Replica, Raft: n.raft.Load(), Peers: n.peers, Leave: n.leaver.Leave},
		Placer: shards, Sessions: shards, Accounts: n.bots, Secrets: n.keys, Tokens: n.bots, Backups: n.backups,
		Upgrades: upgrades{n}, Bots: n.bots, Origins: n.backups, History: n.history, Flush: n.manager.Flush,
		Explainer: &why.Explainer{
			State: n.Replica, Search: n.stories.Search, Status: n.Status, Outages: n.history.Outages, Now: n.Wall,
		},
	}
}

// reporter implements admin.Reporter.
type reporter struct {
	*report.Cluster
	*examine.Examiner
}

// Status returns the cluster's status.
func (r reporter) Status(ctx context.Context) (admin.Status, error) { return r.Cluster.Status(ctx) }

// Status returns what this node and, as far as they answer, the others know.
func (n *Node) Status(ctx context.Context) (admin.Status, error) { return n.report.Status(ctx) }

// Overview returns what the console shows.
func (n *Node) Overview(ctx context.Context) (admin.Overview, error) { return n.history.Overview(ctx) }

// DebugBundle implements admin.Debugger.
func (n *Node) DebugBundle(ctx context.Context, w io.Writer, profile time.Duration) error {
	return n.examiner.DebugBundle(ctx, w, profile)
}

// Tell shows a problem of a bot's program in every node's status, replacing an earlier one with the
// same code. An empty message clears that problem.
func (n *Node) Tell(bot string, p admin.Problem) { n.told.Tell(bot, p) }
