package admin

import "encoding/json"

// InitResult is the answer to POST /v1/init.
type InitResult struct {
	ClusterID string `json:"cluster_id"`
	Made      bool   `json:"made"` // false where the node belonged to that cluster already
}

// JoinResult is the answer to POST /v1/join.
type JoinResult struct {
	ClusterID string      `json:"cluster_id"`
	Stages    []JoinStage `json:"stages"`
	TookMS    int64       `json:"took_ms"`
	// Already is set if the node was a member of that cluster before the request.
	Already bool `json:"already,omitempty"`
}

// JoinStage is a step of a join and when it was reached, counted from its
// beginning.
type JoinStage struct {
	Stage string `json:"stage"` // contacted, nonvoter, caught_up, voter
	AtMS  int64  `json:"at_ms"`
}

// CacheStats is one kind of cached object.
type CacheStats struct {
	Bot     string `json:"bot"`
	Kind    string `json:"kind"`
	Policy  string `json:"policy"`
	Count   int    `json:"count"`
	Bytes   int64  `json:"bytes"`
	Evicted uint64 `json:"evicted"`
	// Sweeping is set while a changed policy hasn't been applied to all objects yet.
	Sweeping bool `json:"sweeping,omitempty"`
}

// Event is one journal entry as GET /v1/events streams it.
type Event struct {
	Pos   uint64          `json:"pos"`
	Bot   string          `json:"bot"`
	Shard int             `json:"shard"`
	Seq   int64           `json:"seq"`
	Type  string          `json:"type"`
	Guild string          `json:"guild_id,omitempty"`
	AtMS  int64           `json:"at_ms"`
	Data  json.RawMessage `json:"data"`
}

// BotConfig is a bot's replicated configuration with its revision.
type BotConfig struct {
	Bot      string          `json:"bot"`
	Revision uint64          `json:"revision"`
	Config   json.RawMessage `json:"config"`
}
