package api

import (
	"context"
	"net/url"
	"time"
)

// Status is the answer to GET /v1/status. Its form is stable: Schema rises
// only when a field changes its meaning.
type Status struct {
	Schema       int       `json:"schema"`
	Version      string    `json:"version"`
	ClusterID    string    `json:"cluster_id"`
	ID           string    `json:"id"`
	Health       string    `json:"health"` // ok, degraded, down
	Problems     []Problem `json:"problems"`
	State        string    `json:"state"` // leader, follower, candidate, nonvoter, idle, joining
	Leader       *LeaderID `json:"leader"`
	Term         uint64    `json:"term"`
	CommitIndex  uint64    `json:"commit_index"`
	AppliedIndex uint64    `json:"applied_index"`
	Quorum       Quorum    `json:"quorum"`
	Stale        bool      `json:"stale"`
	Insecure     bool      `json:"insecure"`
	// ClusterName is the value of --cluster-name at this node or, if it isn't set here, at another node; "" for none.
	ClusterName string `json:"cluster_name,omitempty"`
	// Rules is the rules version that is in force on all nodes. The version decides what each replicated command does,
	// and so which data format the cluster has.
	Rules uint64 `json:"rules"`
	// RulesHeld is set while --hold-rules keeps newer rules from coming into force.
	RulesHeld bool `json:"rules_held,omitempty"`
	// BotsHeld says why the bots are on hold, or is "" if they may run. POST /v1/release (`botnode unhold`) ends the
	// hold.
	BotsHeld string `json:"bots_held,omitempty"`
	// StateHash is the state's digest that a majority of the voters agreed on, at the latest entry
	// where they compared.
	StateHash Digest  `json:"state_hash"`
	Nodes     []Node  `json:"nodes"`
	Bots      []Bot   `json:"bots"`
	Shards    []Shard `json:"shards"`
	// Notes name what follows from the owner's choices, such as a node without the bot's command. They are no problems,
	// and don't change Health.
	Notes []Problem `json:"notes,omitempty"`
	// Backups is nil if the node is in no cluster.
	Backups *BackupStatus `json:"backups,omitempty"`
	// LastErasure is nil if there has been none.
	LastErasure *Erasure `json:"last_erasure,omitempty"`
}

// Problem is something that an operator should know, with the command to run.
type Problem struct {
	Code    string `json:"code"`
	Message string `json:"message"`
	Hint    string `json:"hint"`
	// Node is set in the problem node_draining, and names that node.
	Node string `json:"node,omitempty"`
}

// LeaderID names the leader.
type LeaderID struct {
	ID string `json:"id"`
}

// Quorum says how many voters are needed, and how many are alive.
type Quorum struct {
	Have int `json:"have"`
	Need int `json:"need"`
}

// Node is one node as the answering node knows it. State is "unknown" if the node didn't answer when this status was
// collected.
//
// LastContactMS normally comes from the leader. If the leader didn't answer, or hasn't heard from the node in its term,
// LastContactMS is 0 for a node that answered, and -1 for a node that didn't.
type Node struct {
	ID            string  `json:"id"`
	ClusterAddr   string  `json:"cluster_addr"`
	HTTPAddr      string  `json:"http_addr"`
	State         string  `json:"state"` // leader, follower, candidate, nonvoter, unknown
	Voter         bool    `json:"voter"`
	Alive         bool    `json:"alive"`
	Status        string  `json:"status"` // alive, suspect, dead, left
	AppliedIndex  uint64  `json:"applied_index"`
	LastContactMS int64   `json:"last_contact_ms"` // since the leader last heard from it; see Node
	Draining      bool    `json:"draining"`
	Version       string  `json:"version"`
	UptimeS       int64   `json:"uptime_s"`
	Shards        int     `json:"shards"`
	EventsPerS    float64 `json:"events_per_s"`
	MemoryBytes   uint64  `json:"memory_bytes"`
	Fresh         bool    `json:"fresh"`
	// Stopped is set if the node isn't alive because its process has ended as planned.
	Stopped bool `json:"stopped,omitempty"`
	// CatchingUp is set if the node's process is up but the cluster doesn't count on it yet.
	CatchingUp bool   `json:"catching_up,omitempty"`
	Weight     int    `json:"weight"`     // share of the shards
	MaxShards  int    `json:"max_shards"` // 0 for no bound
	ProxyAddr  string `json:"proxy_addr"` // "" where the node has no proxy, or doesn't answer
	Clients    int    `json:"clients"`    // gateway connections of the proxy's clients
	// Behind counts the committed entries that the node's log lacks, as the leader knows it.
	Behind uint64 `json:"behind,omitempty"`
	// Lagging is set if the node is so far behind that, should another node fail, the cluster would have to wait for
	// this node to catch up.
	Lagging bool `json:"lagging,omitempty"`
	// Backups is nil if the node has no --backup-dir, or doesn't answer.
	Backups *NodeBackups `json:"backups,omitempty"`
	// StoodDown is nil if the node's data directory has no StoodDownFolder, or if the node doesn't answer.
	StoodDown *StoodDown `json:"stood_down,omitempty"`
	// Outdated is set if the host of a bot in Go has missed a deploy, a rollback or a change of variables. The node
	// then runs no handlers while another can.
	Outdated bool `json:"outdated,omitempty"`
}

// StoodDown lists the folders in which a node keeps the state of clusters that it had created by mistake. Such a
// cluster stands down when it finds that another cluster already runs the bot.
type StoodDown struct {
	Folders []StoodDownFolder `json:"folders"`
}

// StoodDownFolder is a folder with the store, timers and files of one cluster that has stood down.
type StoodDownFolder struct {
	Name string `json:"name"`
	// Events is set while the folder also still has that cluster's events and caches.
	Events bool `json:"events"`
}

// Condition is Status, or "stopped" for a node that has ended as planned.
func (n Node) Condition() string {
	if n.Stopped {
		return "stopped"
	}
	return n.Status
}

// Bot is one bot.
type Bot struct {
	Name          string         `json:"name"`
	Guilds        int            `json:"guilds"`
	Layout        int            `json:"layout"`               // the shard count in force
	GrowingTo     int            `json:"growing_to,omitempty"` // the target shard count while resharding
	Grown         int            `json:"grown,omitempty"`      // how many of those shards have their guilds
	Manual        bool           `json:"manual"`               // shards are connected by hand
	Placement     string         `json:"placement"`
	Identify      Identify       `json:"identify"`
	Fatal         string         `json:"fatal"` // why Discord refuses the bot, or ""
	ShardsByState map[string]int `json:"shards_by_state"`
	Unacked       int            `json:"unacked"`
	UnackedBytes  int64          `json:"unacked_bytes"`
	OldestMS      int64          `json:"oldest_ms"` // age of the oldest unacknowledged event
	DeadLetters   int            `json:"dead_letters"`
	Gaps          uint64         `json:"gaps"`
	LastPos       uint64         `json:"last_pos"`
	RESTPerS      float64        `json:"rest_per_s"`
	// RESTInvalid counts all nodes' invalid requests in the last ten minutes, as known to the answering node.
	RESTInvalid int `json:"rest_invalid"`
	// UserID and UserName identify the bot's account at Discord. Both are "" before the bot's first session.
	UserID   string `json:"user_id,omitempty"`
	UserName string `json:"user_name,omitempty"`
	// Refused counts the dead letters that have DeadLetter.Refused set. They aren't counted in DeadLetters.
	Refused int `json:"refused,omitempty"`
	// OldIntents counts the sessions whose intents differ from the configuration and that are waiting to be replaced.
	OldIntents int `json:"old_intents,omitempty"`
	// Fullest is how many guilds the fullest shard has.
	Fullest int `json:"fullest,omitempty"`
	// RefusedSession is why Discord rejected a session that was to succeed a shard's current one;
	// "" if none was rejected.
	RefusedSession string `json:"refused_session,omitempty"`
	// Backlog is what waits for the bot's handlers.
	Backlog Backlog `json:"backlog"`
	// Timers sums up the bot's pending timers.
	Timers BotTimers `json:"timers"`
	// Worker is the program that the cluster runs for the bot; nil if there is none.
	Worker *Worker `json:"worker,omitempty"`
	// Settings say how the worker restarts, and where alerts go, sorted by key.
	Settings []Setting `json:"settings,omitempty"`
}

// BotTimers sums up a bot's timers that haven't fired.
type BotTimers struct {
	Waiting int   `json:"waiting"`
	NextMS  int64 `json:"next_ms,omitempty"` // when the next one is due, Unix milliseconds
	// Stuck lists the functions whose timers are more than a minute overdue, because no node that owns shards has the
	// function in its program.
	Stuck []string `json:"stuck,omitempty"`
}

// Backlog is the memory that a bot's unfinished events and dead letters use on each node.
type Backlog struct {
	Bytes     int64 `json:"bytes"`
	DeadBytes int64 `json:"dead_bytes"` // the dead letters' part of Bytes
	Bound     int64 `json:"bound"`      // limit on Bytes, from --max-backlog; 0 for none
	// Paused is set once Bound is reached. Nothing is read from Discord until Bytes falls to three quarters of Bound.
	Paused bool `json:"paused"`
	// Handler is the handler with the most events in the backlog, or "". Pending counts that handler's unfinished
	// events, and DeadLetters counts its dead letters.
	Handler     string `json:"handler"`
	Pending     int    `json:"pending"`
	DeadLetters int    `json:"dead_letters"`
}

// Identify is a bot's session start budget.
type Identify struct {
	Remaining int `json:"remaining"`
	Limit     int `json:"limit"`
	// MaxConcurrency is how many sessions Discord lets begin at once.
	MaxConcurrency int `json:"max_concurrency,omitempty"`
}

// Shard is one shard.
type Shard struct {
	Bot   string `json:"bot"`
	ID    int    `json:"id"`
	Total int    `json:"total"`
	Owner string `json:"owner"` // node id, "" for none
	Epoch uint64 `json:"epoch"`
	// State is unassigned, connecting, resuming, ready, moving, manual, refused (by Discord, for good) or stalled
	// (its owner has no leader).
	State        string    `json:"state"`
	Seq          int64     `json:"seq"`
	SessionID    string    `json:"session_id,omitempty"`
	Guilds       int       `json:"guilds"`
	LatencyMS    float64   `json:"latency_ms"`
	Unacked      int       `json:"unacked"`
	Pin          string    `json:"pin"` // node that an operator wants it on, "" for none
	LastTakeover *Takeover `json:"last_takeover"`
	// Paused is set while the shard isn't read because the bot's backlog is full.
	Paused bool `json:"paused,omitempty"`
	// NextTryMS is the time in milliseconds until the next connection attempt, if the shard is waiting to reconnect.
	NextTryMS int64 `json:"next_try_ms,omitempty"`
	// Succeeding is set while a new session prepares to take over; the current one runs until then. It stays
	// set until the new session has repaired the cache.
	Succeeding bool `json:"succeeding,omitempty"`
	// Lacks lists the kinds of events that this shard no longer gets, although other shards still get them.
	Lacks []string `json:"lacks,omitempty"`
}

// Takeover describes how a shard last came to its owner.
type Takeover struct {
	Kind     string    `json:"kind"` // normal, failover, takeover, handoff
	From     string    `json:"from"`
	GapMS    float64   `json:"gap_ms"` // how long the shard was silent; after a failover, since its owner failed
	Replayed int       `json:"replayed"`
	At       time.Time `json:"at"`
}

// Digest is the answer to GET /v1/digest. All nodes have the same digest at the same index.
type Digest struct {
	AppliedIndex uint64 `json:"applied_index"`
	Digest       string `json:"digest"`
}

// NodeBackups is the state of a node's scheduled backups. Only the leader saves them.
type NodeBackups struct {
	EveryMS int64  `json:"every_ms"`
	LastMS  int64  `json:"last_ms,omitempty"` // the newest file that the node saw while it led
	Failed  string `json:"failed,omitempty"`  // the error of its last attempt
}

// Status returns what the node knows of its cluster. all lists every shard,
// however many there are.
func (c *Client) Status(ctx context.Context, all bool) (st Status, err error) {
	q := url.Values{}
	if all {
		q.Set("shards", "all")
	}
	return st, c.get(ctx, "/status", q, &st)
}

// Digest returns the digest of the node's applied state.
func (c *Client) Digest(ctx context.Context) (out Digest, err error) {
	return out, c.get(ctx, "/digest", nil, &out)
}
