package admin

import "github.com/botnode/botnode/cache"

// The metrics. docs/operations.md tells which to watch.

var nodeMetrics = []metric[*Status]{
	{"info", "Always 1; what this node is.", gauge, []string{"node", "version", "cluster"}, func(st *Status, out sample) { out(1, st.ID, st.Version, st.ClusterID) }},
	{"health", "1 for the cluster's health as this node sees it: ok, degraded or down.", gauge, []string{"health"}, func(st *Status, out sample) {
		for _, h := range []string{"ok", "degraded", "down"} {
			out(truth(st.Health == h), h)
		}
	}},
	{"problem", "1 for each problem that status shows, by code.", gauge, []string{"code"}, func(st *Status, out sample) {
		seen := make(map[string]bool)
		for _, p := range st.Problems {
			if !seen[p.Code] {
				out(1, p.Code)
			}
			seen[p.Code] = true
		}
	}},
	{"is_leader", "1 on the node that leads.", gauge, nil, func(st *Status, out sample) { out(truth(st.Leader != nil && st.Leader.ID == st.ID)) }},
	{"has_leader", "1 if this node knows a leader.", gauge, nil, func(st *Status, out sample) { out(truth(st.Leader != nil)) }},
	{"stale", "1 if no leader has answered this node of late.", gauge, nil, func(st *Status, out sample) { out(truth(st.Stale)) }},
	{"term", "Raft term.", gauge, nil, func(st *Status, out sample) { out(float64(st.Term)) }},
	{"commit_index", "Newest committed log entry that this node knows of.", gauge, nil, func(st *Status, out sample) { out(float64(st.CommitIndex)) }},
	{"applied_index", "Newest log entry applied here.", gauge, nil, func(st *Status, out sample) { out(float64(st.AppliedIndex)) }},
	{"voters_alive", "Voters that are alive.", gauge, nil, func(st *Status, out sample) { out(float64(st.Quorum.Have)) }},
	{"voters_needed", "Voters that a majority needs.", gauge, nil, func(st *Status, out sample) { out(float64(st.Quorum.Need)) }},
	{"node_up", "1 if the node is alive, as this node sees it.", gauge, []string{"node"}, func(st *Status, out sample) {
		for _, n := range st.Nodes {
			out(truth(n.Alive), n.ID)
		}
	}},
	{"node_shards", "Shards that the node owns.", gauge, []string{"node"}, func(st *Status, out sample) {
		for _, n := range st.Nodes {
			out(float64(n.Shards), n.ID)
		}
	}},
	{"events_per_second", "Events that this node reads from Discord.", gauge, nil, self(func(n *Node) float64 { return n.EventsPerS })},
	{"memory_bytes", "Memory that this process holds.", gauge, nil, self(func(n *Node) float64 { return float64(n.MemoryBytes) })},
	{"proxy_clients", "Gateway connections of the proxy's clients to this node.", gauge, nil, self(func(n *Node) float64 { return float64(n.Clients) })},
}

// self samples a figure of the node that reported the status.
func self(read func(*Node) float64) func(*Status, sample) {
	return func(st *Status, out sample) {
		for _, n := range st.Nodes {
			if n.ID == st.ID {
				out(read(&n))
			}
		}
	}
}

// ofBot are the labels of per-bot metrics.
var ofBot = []string{"bot"}

var botMetrics = []metric[*Bot]{
	{"guilds", "Guilds of the bot.", gauge, ofBot, func(b *Bot, out sample) { out(float64(b.Guilds)) }},
	{"shards", "Shards of the bot by state: unassigned, connecting, resuming, ready, moving, manual, refused, stalled.",
		gauge, []string{"bot", "state"}, func(b *Bot, out sample) {
			for _, state := range []string{"unassigned", "connecting", "resuming", "ready", "moving", "manual",
				"refused", "stalled"} {
				out(float64(b.ShardsByState[state]), state)
			}
		}},
	{"unacked_events", "Events that handlers have not finished.", gauge, ofBot, func(b *Bot, out sample) { out(float64(b.Unacked)) }},
	{"unacked_bytes", "Size of the events that handlers have not finished.", gauge, ofBot, func(b *Bot, out sample) { out(float64(b.UnackedBytes)) }},
	{"oldest_unacked_seconds", "Age of the oldest event that handlers have not finished.", gauge, ofBot, func(b *Bot, out sample) { out(float64(b.OldestMS) / 1000) }},
	{"dead_letters", "Events that were given up and wait for an operator.", gauge, ofBot, func(b *Bot, out sample) { out(float64(b.DeadLetters)) }},
	{"refused_events",
		"Events that were given up because a guild or a user refuses the bot, and can still be retried.", gauge, ofBot,
		func(b *Bot, out sample) { out(float64(b.Refused)) }},
	{"timers", "Timers that haven't fired.", gauge, ofBot, func(b *Bot, out sample) { out(float64(b.Timers.Waiting)) }},
	{"backlog_bytes", "Memory that unfinished events and dead letters take on each node.", gauge, ofBot, func(b *Bot, out sample) { out(float64(b.Backlog.Bytes)) }},
	{"backlog_limit_bytes", "The backlog at which nothing more is read from Discord; 0 for no limit.", gauge, ofBot, func(b *Bot, out sample) { out(float64(b.Backlog.Bound)) }},
	{"reading_paused", "1 while nothing is read from Discord because the backlog is full.", gauge, ofBot, func(b *Bot, out sample) { out(truth(b.Backlog.Paused)) }},
	{"backlog_handler_events", "Unfinished events and dead letters of the handler that has the most.", gauge, []string{"bot", "handler"}, func(b *Bot, out sample) {
		if b.Backlog.Handler != "" {
			out(float64(b.Backlog.Pending+b.Backlog.DeadLetters), b.Backlog.Handler)
		}
	}},
	{"session_gaps_total", "Times that Discord may have withheld events, or that events waited too long for a worker.",
		counter, ofBot, func(b *Bot, out sample) { out(float64(b.Gaps)) }},
	{"journal_position", "Position of the newest journal entry. A restore may turn it back.", gauge, ofBot, func(b *Bot, out sample) { out(float64(b.LastPos)) }},
	{"identify_remaining", "Session starts that are left today.", gauge, ofBot, func(b *Bot, out sample) { out(float64(b.Identify.Remaining)) }},
	{"identify_limit", "Session starts of a day.", gauge, ofBot, func(b *Bot, out sample) { out(float64(b.Identify.Limit)) }},
	{"bot_refused", "1 if Discord refuses the bot.", gauge, ofBot, func(b *Bot, out sample) { out(truth(b.Fatal != "")) }},
	{"rest_invalid_requests", "Invalid REST requests (401, 403, 429) of all nodes in the last ten minutes; Discord bans addresses at 10,000.", gauge, ofBot,
		func(b *Bot, out sample) { out(float64(b.RESTInvalid)) }},
}

// ofShard are the labels of per-shard metrics.
var ofShard = []string{"bot", "shard"}

var shardMetrics = []metric[*Shard]{
	{"shard_ready", "1 for each shard of this node that is ready, else 0.", gauge, ofShard, func(s *Shard, out sample) { out(truth(s.State == "ready")) }},
	{"shard_latency_seconds", "Heartbeat round trip of each shard of this node.", gauge, ofShard, func(s *Shard, out sample) { out(s.LatencyMS / 1000) }},
	{"shard_missing_kinds", "Kinds of events that each shard of this node doesn't get though others do.", gauge, ofShard, func(s *Shard, out sample) { out(float64(len(s.Lacks))) }},
	{"shard_takeover_gap_seconds",
		"Silence of each shard of this node when it came here, as in botnode_takeover_seconds.",
		gauge, []string{"bot", "shard", "kind"}, func(s *Shard, out sample) {
			if s.LastTakeover != nil {
				out(s.LastTakeover.GapMS/1000, s.LastTakeover.Kind)
			}
		}},
}

// ofKind are the labels of metrics per kind of cached object.
var ofKind = []string{"bot", "kind"}

var cacheMetrics = []metric[*cache.KindStats]{
	{"cache_objects", "Cached objects by kind.", gauge, ofKind, func(k *cache.KindStats, out sample) { out(float64(k.Count)) }},
	{"cache_bytes", "Size of the cached objects by kind.", gauge, ofKind, func(k *cache.KindStats, out sample) { out(float64(k.Bytes)) }},
	{"cache_evicted_total", "Objects that a policy dropped.", counter, ofKind, func(k *cache.KindStats, out sample) { out(float64(k.Evicted)) }},
}

func truth(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
