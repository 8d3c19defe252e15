package report

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node/cluster"
	"github.com/botnode/botnode/node/keys"
	"github.com/botnode/botnode/node/status"
	"github.com/botnode/botnode/transport"
)

// Cluster reports on a node's whole cluster. All exported fields but Inspect are required.
type Cluster struct {
	*Local
	HTTPAddr     string
	Insecure     bool
	Members      *membership.Membership
	Transport    *transport.Transport
	Keys         *keys.Keys
	Hashes       *HashChecker
	Member       *cluster.Member
	Requirements []status.Requirements // of this node's bots
	Clock        func() time.Time      // wall clock
	Log          *zap.Logger
	// Inspect adds files to this node's part of a debug bundle. May be nil.
	Inspect Inspector

	workers status.Workers
}

// startGrace is how long after its start a node that is catching up hides the cluster's problems.
const startGrace = 30 * time.Second

// Status implements admin.Reporter.
func (c *Cluster) Status(ctx context.Context) (api.Status, error) {
	reports := c.Reports(ctx)
	st := c.statusFrom(reports)
	st.Problems, st.Notes = status.Problems(c.facts(&st, reports))
	st.Health = status.Health(&st)
	if c.State.Member() && !c.State.CaughtUp() && time.Since(c.Started) < startGrace {
		// The problems found in the node's old state may be stale.
		st.Notes = nil
		st.Problems = []api.Problem{{
			Code: "catching_up", Message: "this node has just started, and hasn't caught up with its cluster yet",
			Hint: "wait a moment: `botnode wait --for ready`",
		}}
		if p, lost := status.QuorumProblem(&st); lost {
			st.Problems = slices.Insert(st.Problems, 0, p) // waiting alone won't help
		}
	}
	return st, nil
}

// Reports collects the reports of all nodes that answer in time, by id.
func (c *Cluster) Reports(ctx context.Context) map[string]status.Report {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	out := map[string]status.Report{c.Self.ID: c.Report()}
	var mu sync.Mutex
	c.Peers.Each(func(_, addr string) {
		if rep, err := c.Peers.AskReport(ctx, addr); err == nil {
			mu.Lock()
			out[rep.ID] = rep
			mu.Unlock()
		}
	})
	return out
}

// statusFrom builds the status from the given reports, without its problems.
func (c *Cluster) statusFrom(reports map[string]status.Report) api.Status {
	st := c.top()
	st.Nodes = c.nodes(reports)
	for _, node := range st.Nodes {
		st.ClusterName = cmp.Or(st.ClusterName, reports[node.ID].ClusterName)
	}
	st.Quorum = status.Quorum(st.Nodes)
	st.AppliedIndex = c.Raft.AppliedIndex()
	live := c.State.CaughtUp()
	c.State.View(func(s *fsm.State) {
		st.BotsHeld = s.BotsHeld
		st.Rules = s.Rules
		st.StateHash = stateHash(s.Agreed())
		st.LastErasure = status.LastErasure(s)
		if st.ClusterID != "" {
			st.Backups = status.Backups(s, reports)
		}
		for _, name := range s.BotNames() {
			bot, shards := status.Bot(s.Bot(name), reports, s)
			bot.Backlog = status.Backlog(s.Bot(name), c.Manager.BacklogBound(s), shards)
			bot.Timers = status.Timers(s, s.Bot(name), c.Clock())
			bot.Worker = c.workers.Observe(s, s.Bot(name), time.Now(), live)
			bot.Settings = status.Settings(s.Bot(name), reports)
			status.AddUsage(bot.Worker, reports)
			status.AddReplay(bot.Worker, bot.Settings)
			st.Bots = append(st.Bots, bot)
			st.Shards = append(st.Shards, shards...)
		}
	})
	st.RulesHeld = status.RulesHeld(st.Rules, c.Member.Leader().Holds())
	for i, b := range st.Bots {
		if own := c.Bots.Bot(b.Name); own != nil {
			st.Bots[i].RESTInvalid = own.Invalid()
		}
	}
	for i, sh := range st.Shards {
		if at := slices.IndexFunc(st.Nodes, func(node api.Node) bool { return node.ID == sh.Owner }); at >= 0 {
			st.Nodes[at].Shards++
		}
		if c.Manager.Moving(sh.Bot, fsm.ShardKey{Layout: uint32(sh.Total), Index: uint32(sh.ID)}) {
			st.Shards[i].State = "moving"
		}
	}
	status.MarkStalled(&st)
	return st
}

// top is the part of the status that raft and the node's options know.
func (c *Cluster) top() api.Status {
	st := api.Status{
		Schema: 1, Version: c.Version, ClusterID: c.ClusterID(), ID: c.Self.ID, State: c.role(),
		CommitIndex: c.Raft.CommitIndex(), Stale: !c.Manager.Fresh(), Insecure: c.Insecure, ClusterName: c.ClusterName,
		Nodes: []api.Node{}, Bots: []api.Bot{}, Shards: []api.Shard{},
	}
	if l := c.Raft.Leader(); l.Known {
		st.Leader = &api.LeaderID{ID: l.ID}
		st.Term = l.Term
	}
	return st
}

// facts gathers the input of status.Problems.
func (c *Cluster) facts(st *api.Status, reports map[string]status.Report) status.Facts {
	f := status.Facts{
		Status:         st,
		Reports:        reports,
		Now:            time.Now(),
		Waiting:        c.Manager.Waiting(),
		Refusal:        c.Transport.Refusal,
		DivergedAt:     c.Hashes.divergedAt(),
		MissingToken:   c.Bots.LacksToken(),
		TLS:            c.Keys.Enabled(),
		Removed:        c.Member.Removed(),
		Configs:        make(map[string]fsm.Config),
		SessionIntents: make(map[string]discord.Intents),
		Gaps:           make(map[string][]fsm.GapRecord),
		FailedTrials:   make(map[string]fsm.Trial),
		Requirements:   c.Requirements,
	}
	f.Holds = c.Member.Leader().Holds()
	if t := c.Member.LastJoinFailure(); t != nil {
		f.JoinPeer = t.Peer
		f.JoinError = t.Err
	}
	if other, present := c.Member.Rival(); present {
		f.Rival.Cluster = other.Cluster
		f.Rival.Addr = other.Addr
	}
	c.State.View(func(s *fsm.State) {
		f.RemovedBots = s.RemovedBots()
		f.Discord = status.DiscordFactsOf(s)
		f.SlowDisks = slices.DeleteFunc(s.Nodes(), func(id string) bool { return !s.HasSlowDisk(id) })
		for _, name := range s.BotNames() {
			f.Configs[name] = s.Bot(name).Config
			f.SessionIntents[name] = sessionIntents(s.Bot(name))
			f.Gaps[name] = status.RecentGaps(s.Bot(name), f.Now)
			if b := s.Bot(name); b.IsFailing(f.Now.UnixMilli()) {
				f.FailedTrials[name] = b.Trial
			}
		}
	})
	return f
}

// sessionIntents returns the intents that all of a bot's sessions have.
func sessionIntents(b *fsm.Bot) discord.Intents {
	all := discord.Intents(b.Config.Intents)
	for _, sh := range b.Shards() {
		if sh.SID != "" {
			all &= discord.Intents(sh.Intents)
		}
	}
	return all
}

// stateHash converts a hash point for the status. It is empty before the first hash point.
func stateHash(p fsm.HashPoint) api.Digest {
	if p.Index == 0 {
		return api.Digest{}
	}
	return api.Digest{AppliedIndex: p.Index, Digest: p.Digest.String()}
}

// nodes describes the cluster's nodes, from Raft's configuration, gossip, the nodes' reports and the state.
func (c *Cluster) nodes(reports map[string]status.Report) []api.Node {
	out := []api.Node{}
	leader := reports[c.Raft.Leader().ID]
	for _, s := range c.Raft.Servers() {
		node := api.Node{
			ID: s.ID, ClusterAddr: s.Addr, Voter: s.Voter, State: "unknown", Status: "dead", LastContactMS: -1,
		}
		if m, ok := c.Members.Lookup(s.ID); ok {
			node.ClusterAddr = m.ClusterAddr
			node.HTTPAddr = m.HTTPAddr
			node.Version = m.Version
			node.Status = m.Status.String()
			node.Alive = m.Status == membership.Alive
			if node.Alive && !c.Peers.Linked(fsm.NodeRef{ID: m.ID, Inc: m.Incarnation}) {
				// The link is gone, and gossip takes seconds to notice.
				node.Alive = false
				node.Status = "suspect"
			}
		}
		if rep, ok := reports[s.ID]; ok {
			node.State = rep.State
			node.Alive = true
			node.Status = "alive"
			node.AppliedIndex = rep.Applied
			node.UptimeS = rep.UptimeS
			node.Version = rep.Version
			node.EventsPerS = rep.EventsPerS
			node.MemoryBytes = rep.Memory
			node.Fresh = rep.Fresh
			node.CatchingUp = rep.CatchingUp
			node.ProxyAddr = rep.ProxyAddr
			node.Clients = rep.Clients
			node.LastContactMS = 0
			if len(rep.StoodDown) > 0 {
				node.StoodDown = &api.StoodDown{Folders: rep.StoodDown}
			}
			if b := rep.Backup; b != nil {
				node.Backups = &api.NodeBackups{EveryMS: b.EveryMS, LastMS: b.LastMS, Failed: b.Failed}
			}
		}
		status.AddProgress(&node, &leader)
		if s.ID == c.Self.ID {
			node.HTTPAddr = c.HTTPAddr
			node.ClusterAddr = c.Transport.Addr()
		}
		c.State.View(func(st *fsm.State) {
			known, _ := st.Node(s.ID)
			node.Draining = known.Draining
			node.Outdated = known.Outdated
			node.Weight = int(known.Weight)
			node.MaxShards = int(known.MaxShards)
			node.Stopped = !node.Alive && c.Peers.Stopped(fsm.NodeRef{ID: s.ID, Inc: known.Inc})
		})
		out = append(out, node)
	}
	slices.SortFunc(out, func(a, b api.Node) int { return strings.Compare(a.ID, b.ID) })
	return out
}
