package node

import (
	"context"
	"io"
	"maps"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node/logs"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/node/report"
	"github.com/botnode/botnode/node/shardops"
	"github.com/botnode/botnode/node/status"
	"github.com/botnode/botnode/node/why"
	"github.com/botnode/botnode/shard/protocol"
)

// openReports creates the components that report on this node and its cluster.
func (n *Node) openReports() {
	r := n.raft.Load()
	n.hashes = &report.HashChecker{
		State: n.Replica, Machine: n.machine, Raft: r, Peers: n.peers, Interval: n.o.hashInterval(), Log: n.log,
	}
	n.stoodDown = findStoodDown(n.o.stateDir())
	n.report = &report.Cluster{
		Local: &report.Local{
			Self: n.self, Version: n.o.Version, Dir: n.o.stateDir(),
			Started: n.started, ClusterID: n.ClusterID, State: n.Replica,
			Identity: n.identity, Raft: r, Manager: n.manager, Bots: n.bots, Backups: n.backups, Peers: n.peers,
			CatchingUp: n.member.CatchingUp, Problems: &n.problems, Waiting: &n.waiting,
			Expired: n.recorder.Expired, LastCommitTook: n.proposer.LastCommitTook,
			ClusterName: n.o.ClusterName,
			StoodDown:   n.stoodDownFolders, AlertFlags: status.AlertFlags(n.o.ID, n.o.Alerts.URL, n.o.Alerts.Text),
		},
		HTTPAddr: n.o.HTTPAddr, Insecure: n.o.Insecure, Members: n.gossip,
		Transport: n.transport, Keys: n.keys, Hashes: n.hashes,
		Member: n.member, Requirements: n.o.programs(), Clock: n.Now, Log: n.log, Inspect: n.o.Inspect,
	}
	n.history = &report.History{
		Cluster: n.report, Recorder: n.recorder, Scheduled: make(map[string][]protocol.Schedule),
	}
	for _, b := range n.o.Bots {
		n.history.Scheduled[b.Name] = b.Schedules
	}
}

// CountWaitingUsers registers a function that tells the status whose deferred interactions have no answer yet.
func (n *Node) CountWaitingUsers(count func(status.Waiting)) { n.waiting.Add(count) }

// peerHandlers returns the handlers of other nodes' requests, by kind.
func (n *Node) peerHandlers() map[string]peers.Handler {
	all := n.member.PeerHandlers()
	all[why.SearchKind] = n.stories.Answer
	all[logs.SearchKind] = n.logs.Answer
	all[tryDiscordKind] = n.answerTryDiscord
	all[peers.StopKind] = n.peers.AnswerStop
	all[peers.MajorityStopKind] = n.peers.AnswerMajorityStop
	maps.Copy(all, n.history.Handlers())
	maps.Copy(all, n.catalog.Handlers())
	maps.Copy(all, n.fileHistory.Handlers())
	return all
}

// Admin returns the backend of the node's admin API.
func (n *Node) Admin() admin.Backend {
	shards := shardops.New(shardops.Options{
		State: n.Replica, ClusterID: n.ClusterID, Bots: n.bots,
		Node: shardsView{n.peers, n.report, n.manager}, Log: n.log,
	})
	return admin.Backend{
		Self: n.self, Replica: n.Replica, Reporter: n.report, Member: n.member,
		Nodes:  n.member.Nodes(),
		Placer: shards, Sessions: shards, Accounts: n.bots, Secrets: n.keys, Tokens: n.bots, Backups: n.backups,
		Upgrades: n.member.Leader(), Bots: n.bots, Origins: n.backups, History: n.history, Flush: n.manager.Flush,
		Errors: n.errorList, Logs: n.logs, TokenComparer: n.bots, Archive: n.backups, Catalog: n.catalog,
		Programs: programsView{n}, Builds: programsView{n}, FileHistory: n.fileHistory,
		Explainer: &why.Explainer{
			State: n.Replica, Search: n.stories.Search, Status: n.Status, Outages: n.history.Outages, Now: n.Wall,
			Printed: n.logs.Printed,
		},
	}
}

// Status returns what this node and, as far as they answer, the others know.
func (n *Node) Status(ctx context.Context) (api.Status, error) { return n.report.Status(ctx) }

// Overview returns what the console shows.
func (n *Node) Overview(ctx context.Context) (api.Overview, error) {
	o, err := n.history.Overview(ctx)
	o.Errors = n.errorList.Recent(n.Wall().Add(-24 * time.Hour))
	return o, err
}

// DebugBundle implements admin.Debugger.
func (n *Node) DebugBundle(ctx context.Context, w io.Writer, profile time.Duration) error {
	return n.report.DebugBundle(ctx, w, profile)
}

// ReportCommand says in every node's status that this node has the command of a bot's worker, and whether it could
// start it.
func (n *Node) ReportCommand(bot string, check status.CommandCheck) {
	n.report.ReportCommand(bot, check)
}

// NoteBackupInS3 has the status say that the bucket has the backup with this file name.
func (n *Node) NoteBackupInS3(ctx context.Context, name string) {
	n.backups.NoteIfPossible(ctx, name, fsm.BackupInS3)
}

// Tell shows a problem of a bot's program in every node's status, replacing an earlier one with the
// same code. An empty message clears that problem.
func (n *Node) Tell(bot string, p api.Problem) { n.problems.Set(bot, p) }
