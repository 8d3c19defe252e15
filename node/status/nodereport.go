package status

import (
	"maps"
	"slices"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/storage/disk"
	"github.com/botnode/botnode/node/backup"
	"github.com/botnode/botnode/shard"
)

// Report is what a node tells others about itself, for the status.
type Report struct {
	ClusterID   string         `json:"cluster_id"`
	ID          string         `json:"id"`
	State       string         `json:"state"`
	Applied     uint64         `json:"applied"`
	Commit      uint64         `json:"commit"`
	UptimeS     int64          `json:"uptime_s"`
	Memory      uint64         `json:"memory"`
	Fresh       bool           `json:"fresh"`
	CatchingUp  bool           `json:"catching_up,omitempty"`
	Version     string         `json:"version"`
	EventsPerS  float64        `json:"events_per_s"`
	RESTPerS    float64        `json:"rest_per_s"`
	Identifies  uint64         `json:"identifies"`
	Shards      []ShardReport  `json:"shards"`
	HandlersRun uint64         `json:"handlers_run"`
	ProxyAddr   string         `json:"proxy_addr,omitempty"`
	Clients     int            `json:"clients,omitempty"`
	Backup      *backup.Report `json:"backup,omitempty"`
	Disk        *disk.Space    `json:"disk,omitempty"`
	// Stopping means that the node has been told to stop.
	Stopping bool `json:"stopping,omitempty"`
	// SlowWriteMS is how long a write to the node's log takes, while its disk is slow or hangs.
	SlowWriteMS int64 `json:"slow_write_ms,omitempty"`
	// WriteMS and CommitMS are how long the node's last write to its log and its last commit have taken.
	WriteMS  int64 `json:"write_ms,omitempty"`
	CommitMS int64 `json:"commit_ms,omitempty"`
	// Expired counts by bot the interactions of the last minute that the node came to too late, while that goes on.
	Expired map[string]int `json:"expired,omitempty"`
	// ClusterName is the node's --cluster-name.
	ClusterName string `json:"cluster_name,omitempty"`
	// Bots names the bots in the node's settings.
	Bots []string `json:"bots,omitempty"`
	// RESTPerSOf is RESTPerS by bot.
	RESTPerSOf map[string]float64 `json:"rest_per_s_of,omitempty"`
	// Followers is what a leader knows of the other nodes, by id.
	Followers map[string]Follower `json:"followers,omitempty"`
	// Links says by id whether the node has a link to another node. It lacks those links that have changed within
	// LinkSettles.
	Links map[string]bool `json:"links,omitempty"`
	// Copies is what the copies of workers use that the node's supervisors run.
	Copies CopyUsage `json:"copies,omitempty"`
	// Refused says by bot why Discord's REST API refuses it.
	Refused map[string]string `json:"refused,omitempty"`
	// UnreadBudgets says by bot why a leader can't read the session start limit.
	UnreadBudgets map[string]string `json:"unread_budgets,omitempty"`
	// StoodDown is as in api.Node.
	StoodDown []api.StoodDownFolder `json:"stood_down,omitempty"`
	// Problems are those that the node's programs have reported, the node's bans, and its requests that wait.
	Problems []api.Problem `json:"problems,omitempty"`
	// Waiting has the deferred interactions that run at this node, and whose answers are overdue.
	Waiting Waiting `json:"waiting,omitempty"`
	// Readiness says by bot what would keep the node from running it.
	Readiness map[string]Readiness `json:"readiness,omitempty"`
	// Flags are those of the node, and of the supervisors that are connected to it.
	Flags []Flags `json:"flags,omitempty"`
}

// ShardReport is one shard in a report of its owner.
type ShardReport struct {
	Bot       string        `json:"bot"`
	Index     uint32        `json:"index"`
	Layout    uint32        `json:"layout,omitempty"`
	Phase     string        `json:"phase"`
	LatencyMS float64       `json:"latency_ms"`
	Fatal     string        `json:"fatal,omitempty"`
	Takeover  *api.Takeover `json:"takeover,omitempty"`
	Full      bool          `json:"full,omitempty"`    // reading is paused: the backlog is full
	Refused   string        `json:"refused,omitempty"` // why its session gets no successor
	NextTryMS int64         `json:"next_try_ms,omitempty"`
	Lacks     []string      `json:"lacks,omitempty"`     // kinds of events that only other shards get
	Contested bool          `json:"contested,omitempty"` // its session is lost right after each RESUME
	Withheld  uint64        `json:"withheld,omitempty"`  // intents that Discord has taken away
}

// TakeoverOf describes how a shard came to its owner; nil for nil.
func TakeoverOf(t *shard.Takeover) *api.Takeover {
	if t == nil {
		return nil
	}
	return &api.Takeover{
		Kind: t.Why.String(), From: t.From.ID, GapMS: float64(t.Gap) / 1e6, Replayed: t.Replayed, At: t.At,
	}
}

// reportedProblems gathers the problems that the programs of all nodes have reported, without duplicates.
func reportedProblems(reports map[string]Report) (out []api.Problem) {
	for _, id := range slices.Sorted(maps.Keys(reports)) {
		for _, p := range reports[id].Problems {
			if !slices.Contains(out, p) {
				out = append(out, p)
			}
		}
	}
	return out
}
