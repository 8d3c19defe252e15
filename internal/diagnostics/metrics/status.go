package metrics

import "github.com/botnode/botnode/admin/api"

// The tables in this file define the metrics that are read from a node's status at each scrape. docs/monitoring.md says
// which metrics to watch.

var nodeMetrics = []metric[*api.Status]{
	{"info", "Always 1; the labels give the node's id, version and cluster.", gauge,
		[]string{"node", "version", "cluster"},
		func(st *api.Status, out sample) { out(1, st.ID, st.Version, st.ClusterID) }},
	{"health", "Cluster health as this node sees it: 1 for the current state (ok, degraded or down), 0 for the others.",
		gauge, []string{"health"},
		func(st *api.Status, out sample) {
			for _, h := range []string{"ok", "degraded", "down"} {
				out(boolValue(st.Health == h), h)
			}
		}},
	{"problem", "1 for each problem that `botnode status` shows, by code.", gauge, []string{"code"},
		func(st *api.Status, out sample) {
			seen := make(map[string]bool)
			for _, p := range st.Problems {
				if !seen[p.Code] {
					out(1, p.Code)
				}
				seen[p.Code] = true
			}
		}},
	{"is_leader", "1 if this node is the leader.", gauge, nil,
		func(st *api.Status, out sample) { out(boolValue(st.Leader != nil && st.Leader.ID == st.ID)) }},
	{"has_leader", "1 if this node knows which node is the leader.", gauge, nil,
		func(st *api.Status, out sample) { out(boolValue(st.Leader != nil)) }},
	{"stale", "1 if this node hasn't heard from a leader recently.", gauge, nil,
		func(st *api.Status, out sample) { out(boolValue(st.Stale)) }},
	{"term", "Raft term.", gauge, nil, func(st *api.Status, out sample) { out(float64(st.Term)) }},
	{"commit_index", "Highest committed Raft log index that this node knows of.", gauge, nil,
		func(st *api.Status, out sample) { out(float64(st.CommitIndex)) }},
	{"applied_index", "Highest Raft log index applied on this node.", gauge, nil,
		func(st *api.Status, out sample) { out(float64(st.AppliedIndex)) }},
	{"voters_alive", "Voters that are alive.", gauge, nil,
		func(st *api.Status, out sample) { out(float64(st.Quorum.Have)) }},
	{"voters_needed", "Voters needed for a quorum.", gauge, nil,
		func(st *api.Status, out sample) { out(float64(st.Quorum.Need)) }},
	{"node_up", "For each node of the cluster: 1 if this node sees it as alive.", gauge, []string{"node"},
		func(st *api.Status, out sample) {
			for _, n := range st.Nodes {
				out(boolValue(n.Alive), n.ID)
			}
		}},
	{"node_shards", "Number of shards assigned to each node.",
		gauge, []string{"node"}, func(st *api.Status, out sample) {
			for _, n := range st.Nodes {
				out(float64(n.Shards), n.ID)
			}
		}},
	{"events_per_second", "Events per second that this node reads from Discord.", gauge, nil,
		self(func(n *api.Node) float64 { return n.EventsPerS })},
	{"memory_bytes", "Memory used by this process.", gauge, nil,
		self(func(n *api.Node) float64 { return float64(n.MemoryBytes) })},
	{"proxy_clients", "Number of proxy clients' gateway connections to this node.", gauge, nil,
		self(func(n *api.Node) float64 { return float64(n.Clients) })},
}

// self samples a figure of the node that reported the status.
func self(read func(*api.Node) float64) func(*api.Status, sample) {
	return func(st *api.Status, out sample) {
		for _, n := range st.Nodes {
			if n.ID == st.ID {
				out(read(&n))
			}
		}
	}
}

// botLabels are the labels of per-bot metrics.
var botLabels = []string{"bot"}

var botMetrics = []metric[*api.Bot]{
	{"guilds", "Guilds that the bot is in.", gauge, botLabels, func(b *api.Bot, out sample) { out(float64(b.Guilds)) }},
	{"shards", "Shards of the bot by state: unassigned, connecting, resuming, ready, moving, manual, refused, stalled.",
		gauge, []string{"bot", "state"}, func(b *api.Bot, out sample) {
			for _, state := range []string{"unassigned", "connecting", "resuming", "ready", "moving", "manual",
				"refused", "stalled"} {
				out(float64(b.ShardsByState[state]), state)
			}
		}},
	{"unacked_events", "Events that handlers have not finished.", gauge, botLabels,
		func(b *api.Bot, out sample) { out(float64(b.Unacked)) }},
	{"unacked_bytes", "Size of the events that handlers have not finished.", gauge, botLabels,
		func(b *api.Bot, out sample) { out(float64(b.UnackedBytes)) }},
	{"oldest_unacked_seconds", "Age of the oldest event that handlers have not finished.", gauge, botLabels,
		func(b *api.Bot, out sample) { out(float64(b.OldestMS) / 1000) }},
	{"dead_letters",
		"Dead letters: failed events that are kept until an operator retries or drops them, or they expire.",
		gauge, botLabels,
		func(b *api.Bot, out sample) { out(float64(b.DeadLetters)) }},
	{"refused_events",
		"Events that failed because a guild or user denies the bot access; they can still be retried.", gauge,
		botLabels,
		func(b *api.Bot, out sample) { out(float64(b.Refused)) }},
	{"timers", "Timers that haven't fired.", gauge, botLabels,
		func(b *api.Bot, out sample) { out(float64(b.Timers.Waiting)) }},
	{"backlog_bytes", "Memory used on each node by unfinished events and by failed events (dead letters).",
		gauge, botLabels,
		func(b *api.Bot, out sample) { out(float64(b.Backlog.Bytes)) }},
	{"backlog_limit_bytes", "Size of the event backlog at which reading from Discord pauses; 0 for no limit.",
		gauge, botLabels,
		func(b *api.Bot, out sample) { out(float64(b.Backlog.Bound)) }},
	{"reading_paused", "1 while reading from Discord is paused because the event backlog is full.", gauge, botLabels,
		func(b *api.Bot, out sample) { out(boolValue(b.Backlog.Paused)) }},
	{"backlog_handler_events", "Number of unfinished and failed events, for the handler with the largest backlog.",
		gauge,
		[]string{"bot", "handler"}, func(b *api.Bot, out sample) {
			if b.Backlog.Handler != "" {
				out(float64(b.Backlog.Pending+b.Backlog.DeadLetters), b.Backlog.Handler)
			}
		}},
	{"session_gaps_total", "Number of gaps: periods in which events may have been lost, " +
		"because Discord didn't deliver them or they expired in a worker's queue.",
		counter, botLabels, func(b *api.Bot, out sample) { out(float64(b.Gaps)) }},
	{"journal_position", "Sequence number of the newest recorded event. " +
		"It may decrease after a restore.", gauge, botLabels,
		func(b *api.Bot, out sample) { out(float64(b.LastPos)) }},
	{"identify_remaining", "Session starts (IDENTIFY) left today.", gauge, botLabels,
		func(b *api.Bot, out sample) { out(float64(b.Identify.Remaining)) }},
	{"identify_limit", "Daily limit of session starts (IDENTIFY).", gauge, botLabels,
		func(b *api.Bot, out sample) { out(float64(b.Identify.Limit)) }},
	{"bot_refused", "1 if Discord rejects the bot, for example for its token or intents.", gauge, botLabels,
		func(b *api.Bot, out sample) { out(boolValue(b.Fatal != "")) }},
	{"rest_invalid_requests",
		"Invalid REST requests (401, 403, 429) of all nodes in the last ten minutes; Discord bans addresses at 10,000.",
		gauge, botLabels,
		func(b *api.Bot, out sample) { out(float64(b.RESTInvalid)) }},
}

// shardLabels are the labels of per-shard metrics.
var shardLabels = []string{"bot", "shard"}

var shardMetrics = []metric[*api.Shard]{
	{"shard_ready", "1 for each shard of this node that is ready, else 0.", gauge, shardLabels,
		func(s *api.Shard, out sample) { out(boolValue(s.State == "ready")) }},
	{"shard_latency_seconds", "Round-trip time of gateway heartbeats, for each shard on this node.", gauge, shardLabels,
		func(s *api.Shard, out sample) { out(s.LatencyMS / 1000) }},
	{"shard_missing_kinds",
		"Number of event types that the shard has stopped receiving while other shards still receive them.",
		gauge, shardLabels, func(s *api.Shard, out sample) { out(float64(len(s.Lacks))) }},
	{"shard_takeover_gap_seconds",
		"Downtime of each shard during its latest move or failover to this node.",
		gauge, []string{"bot", "shard", "kind"}, func(s *api.Shard, out sample) {
			if s.LastTakeover != nil {
				out(s.LastTakeover.GapMS/1000, s.LastTakeover.Kind)
			}
		}},
}

// cacheLabels are the labels of metrics per kind of cached object.
var cacheLabels = []string{"bot", "kind"}

var cacheMetrics = []metric[*api.CacheStats]{
	{"cache_objects", "Cached objects by kind.", gauge, cacheLabels,
		func(k *api.CacheStats, out sample) { out(float64(k.Count)) }},
	{"cache_bytes", "Size of the cached objects by kind.", gauge, cacheLabels,
		func(k *api.CacheStats, out sample) { out(float64(k.Bytes)) }},
	{"cache_evicted_total", "Objects evicted by a cache policy.", counter, cacheLabels,
		func(k *api.CacheStats, out sample) { out(float64(k.Evicted)) }},
}

func boolValue(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
