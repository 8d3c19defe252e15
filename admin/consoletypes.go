package admin

import "encoding/json"

// Found is the answer to GET /v1/cache/search.
type Found struct {
	Matches []Match `json:"matches"` // guilds, then channels, then users
	// Partial is set if there may be more: the search stopped at its limit of matches or of time.
	Partial bool `json:"partial,omitempty"`
}

// Match is a cached guild, channel or user.
type Match struct {
	Kind string `json:"kind"` // guild, channel or user
	ID   string `json:"id"`
	Name string `json:"name"`
	// Guild and GuildName are those of a channel.
	Guild     string `json:"guild_id,omitempty"`
	GuildName string `json:"guild_name,omitempty"`
}

// Guild is the answer to GET /v1/guilds/{id}.
type Guild struct {
	ID          string `json:"id"`
	Bot         string `json:"bot"`
	Name        string `json:"name"` // "" if guilds aren't cached
	Members     int64  `json:"members"`
	Unavailable bool   `json:"unavailable,omitempty"` // Discord can't serve it now
	Shard       int    `json:"shard"`                 // the ID of a Shard of the status
	// Lacks names the permissions for answering that the bot's roles don't give, and Channels lists the channels in
	// which it lacks any. If the cache can't tell, Unknown says why.
	Lacks    []string       `json:"lacks"`
	Channels []ChannelLacks `json:"channels"`
	Unknown  string         `json:"unknown,omitempty"`
	// Timers are the guild's next timers, and TimerCount counts all of them. TimersPartial is set if the bot has so
	// many that only the earliest were looked at.
	Timers        []Timer `json:"timers"`
	TimerCount    int     `json:"timer_count"`
	TimersPartial bool    `json:"timers_partial,omitempty"`
}

// ChannelLacks names the permissions for answering that the bot lacks in a channel.
type ChannelLacks struct {
	ID    string   `json:"id"`
	Name  string   `json:"name"`
	Lacks []string `json:"lacks"`
}

// Series is the answer to GET /v1/series: what all nodes did for a bot, or for one of its handlers.
type Series struct {
	StepMS int64   `json:"step_ms"`
	Points []Point `json:"points"` // one for each step, the oldest first; the last is still counting
	// Marks are the starts of another version, the worker's deploys, the take-overs and the outages in that time, the
	// oldest first.
	Marks []Happening `json:"marks"`
	// Handlers sums up each handler and command over that time, the busiest first.
	Handlers []HandlerActivity `json:"handlers"`
}

// Point holds the counts of one step of a series. A handler's series has no events and no requests.
type Point struct {
	AtMS     int64   `json:"at_ms"` // when the step began
	Events   uint64  `json:"events"`
	Runs     uint64  `json:"runs"`
	Failures uint64  `json:"failures"` // included in Runs
	P50MS    float64 `json:"p50_ms"`   // as in HandlerActivity
	P95MS    float64 `json:"p95_ms"`
	Requests uint64  `json:"requests"`
	Limited  uint64  `json:"limited"` // responses with the status 429
}

// ErrorGroup is an item of GET /v1/errors: the timeline's warnings that have the same cause.
type ErrorGroup struct {
	ID string `json:"id"`
	// Cause is the error's first line, with placeholders for its ids and numbers.
	Cause  string    `json:"cause"`
	Count  int       `json:"count"`
	Nodes  []string  `json:"nodes"`
	Latest Happening `json:"latest"`
}

// DeadLetterGroup is an item of GET /v1/dead-letters/groups: the dead letters that the same handlers gave up for the
// same cause.
type DeadLetterGroup struct {
	ID      string     `json:"id"`
	Cause   string     `json:"cause"` // as in ErrorGroup
	Count   int        `json:"count"`
	FirstMS int64      `json:"first_ms"` // when the oldest of their events was read
	Latest  DeadLetter `json:"latest"`
}

// DeadLetterDetail is the answer to GET /v1/dead-letters/{pos}.
type DeadLetterDetail struct {
	DeadLetter
	// Payload is the event's data. It takes the right operator, like GET /v1/events.
	Payload json.RawMessage `json:"payload,omitempty"`
}

// DeadLetterCounts is the answer to POST /v1/dead-letters/retry and /v1/dead-letters/drop.
type DeadLetterCounts struct {
	Done int `json:"done"`
	// Shared counts the letters that weren't dropped by handler, because other handlers gave them up too.
	Shared int `json:"shared,omitempty"`
	// OfWorker counts a worker's letters, which can't be retried.
	OfWorker int `json:"of_worker,omitempty"`
}

// Schedule is an item of GET /v1/schedules: a schedule of the answering node's program.
type Schedule struct {
	Name  string `json:"name"`
	Times string `json:"times"` // "every 5m0s", or a cron expression
	// LastMS is the time of the last run, and NextMS of the next; 0 for none.
	LastMS int64 `json:"last_ms,omitempty"`
	NextMS int64 `json:"next_ms,omitempty"`
	// Running is set while a run has neither succeeded nor been given up.
	Running bool `json:"running,omitempty"`
}

// NodeBackups is the state of a node's scheduled backups. Only the leader saves them.
type NodeBackups struct {
	EveryMS int64  `json:"every_ms"`
	LastMS  int64  `json:"last_ms,omitempty"` // the newest file that the node saw while it led
	Failed  string `json:"failed,omitempty"`  // the error of its last attempt
}
