package inspect

import (
	"time"

	"github.com/botnode/botnode/admin/api"
)

func testStatus() api.Status {
	return api.Status{
		Schema: 1, Version: "v1.2.3", ClusterID: "c0ffee", ID: "joe", Health: "degraded", State: "leader", Leader: &api.LeaderID{ID: "joe"},
		Term: 3, CommitIndex: 42, AppliedIndex: 42, Quorum: api.Quorum{Have: 2, Need: 2},
		Problems: []api.Problem{{Code: "node_down", Message: "node robert is dead", Hint: "start it again, or `botnode node remove robert`"}},
		Nodes: []api.Node{
			{ID: "joe", ClusterAddr: "10.0.0.1:7101", State: "leader", Voter: true, Alive: true, Status: "alive", AppliedIndex: 42, Version: "v1.2.3", UptimeS: 7265, Shards: 1, EventsPerS: 1200, MemoryBytes: 210 << 20},
			{ID: "mike", ClusterAddr: "10.0.0.2:7101", State: "follower", Voter: true, Alive: true, Status: "alive", AppliedIndex: 40, Version: "v1.2.3", UptimeS: 65, Draining: true},
			{ID: "robert", ClusterAddr: "10.0.0.3:7101", State: "unknown", Voter: true, Status: "dead", LastContactMS: -1},
		},
		Bots: []api.Bot{{Name: "default", Guilds: 3, Layout: 2, Identify: api.Identify{Remaining: 990, Limit: 1000}, ShardsByState: map[string]int{"ready": 1, "resuming": 1}, Unacked: 4, OldestMS: 1500}},
		Shards: []api.Shard{
			{Bot: "default", ID: 0, Total: 2, Owner: "joe", Epoch: 4, State: "ready", Seq: 1234, Guilds: 2, LatencyMS: 41.6, LastTakeover: &api.Takeover{Kind: "failover", From: "robert", GapMS: 38, At: time.Date(2026, 1, 2, 3, 4, 5, 0, time.Local)}},
			{Bot: "default", ID: 1, Total: 2, Owner: "joe", Epoch: 2, State: "resuming", Seq: 99, Guilds: 1},
		},
	}
}
