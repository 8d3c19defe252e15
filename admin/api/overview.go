package api

import (
	"context"
	"net/url"
)

// Overview is the answer to GET /v1/overview: all that the console shows at once.
type Overview struct {
	AtMS     int64       `json:"at_ms"`
	Status   Status      `json:"status"` // with all shards
	Activity []Activity  `json:"activity"`
	Timeline []Happening `json:"timeline"` // the newest first
	// Errors counts the groups of errors that occurred in the last 24 hours, by bot.
	Errors map[string]int `json:"errors,omitempty"`
}

// Activity is what the nodes recently did for a bot.
type Activity struct {
	Bot string `json:"bot"`
	// Events counts the events from Discord in each of the last 60 seconds, oldest first. Likewise,
	// Answers counts the handlers' successful runs, and Failures the failed ones.
	Events   []uint32 `json:"events"`
	Answers  []uint32 `json:"answers"`
	Failures []uint32 `json:"failures"`
	// Handlers are the handlers and commands of the last five minutes, the busiest first.
	Handlers []HandlerActivity `json:"handlers"`
	// Waiting counts the requests to Discord that are waiting for a rate limit.
	Waiting int64 `json:"waiting"`
	// Limited counts the 429 responses since the nodes started, by the scope of the limit.
	Limited map[string]int64 `json:"limited"`
}

// HandlerActivity is what a handler or a command did: in an Activity during the last five minutes, and in a Series
// during its span.
type HandlerActivity struct {
	// Name is a Go handler's name, or a command's path such as "tag/create". A worker's other events are named by their
	// type, such as "MESSAGE_CREATE".
	Name  string `json:"name"`
	Count uint64 `json:"count"`
	// Failed is included in Count. For a worker it includes the runs in which a listener caught an error.
	Failed uint64 `json:"failed"`
	// Unanswered counts a worker's interactions that have got no answer, whether they have run or not.
	Unanswered uint64 `json:"unanswered,omitempty"`
	// P50MS and P95MS are percentiles of the time from an event to the end of its run, accurate to about 10%.
	P50MS float64 `json:"p50_ms"`
	P95MS float64 `json:"p95_ms"`
}

// The kinds of happenings.
const (
	HappenedStart    = "started"  // a node's process began
	HappenedDeath    = "died"     // the process ended without notice
	HappenedStop     = "stopped"  // the process shut down cleanly
	HappenedLeader   = "leader"   // a node leads
	HappenedPlaced   = "placed"   // shards without an owner got one
	HappenedTakeover = "takeover" // shards of a dead node got another owner
	HappenedMove     = "moved"    // shards moved as planned
	HappenedDeploy   = "deployed" // a worker runs a newer release, or was restarted as asked (Code is restart)
	HappenedDown     = "down"     // no node had a leader, from SinceMS to AtMS
	HappenedGap      = "gap"      // events may be lost; Code says why
	HappenedWarning  = "warning"  // a line of a node's log, with its code

	HappenedRollback      = "rolled_back"   // a worker runs an older release
	HappenedDeployFailure = "deploy_failed" // a release was given up; Code is its state
	HappenedUnreplicated  = "unreplicated"  // a worker's writes stay on one node
	// A worker's writes are replicated again. Code is loss_accepted if some of them were given up.
	HappenedReplicated = "replicated"

	HappenedBotStop   = "bot_stopped" // an operator has stopped a worker
	HappenedBotResume = "bot_resumed" // an operator has resumed it

	// A setting has asked for a worker's restart. Code is the setting's key, and Message says why.
	HappenedAutoRestart = "auto_restart"
)

// Happening is an item of the cluster's timeline. Fields that don't apply to its kind are omitted.
type Happening struct {
	ID   string `json:"id"` // the same on every node
	AtMS int64  `json:"at_ms"`
	Kind string `json:"kind"`
	Node string `json:"node,omitempty"` // the affected node, or the shards' new owner
	From string `json:"from,omitempty"` // the shards' previous owner
	Bot  string `json:"bot,omitempty"`
	// Shards are the shards that changed owner within a few seconds of each other. SilenceMS is the
	// longest Takeover.GapMS among them, or how long the cluster was down.
	Shards    []int   `json:"shards,omitempty"`
	SilenceMS float64 `json:"silence_ms,omitempty"`
	SinceMS   int64   `json:"since_ms,omitempty"` // when the cluster went down
	Version   string  `json:"version,omitempty"`  // version of the program that started
	Code      string  `json:"code,omitempty"`
	Message   string  `json:"message,omitempty"`
	Handler   string  `json:"handler,omitempty"` // handler or command
	Error     string  `json:"error,omitempty"`
	Stack     string  `json:"stack,omitempty"`
	Times     int     `json:"times,omitempty"` // occurrences of a warning; AtMS is the latest
	// Guild, Channel, User and Pos identify the event at which a warning last occurred, as far as the event has them.
	Guild   string `json:"guild_id,omitempty"`
	Channel string `json:"channel_id,omitempty"`
	User    string `json:"user_id,omitempty"`
	Pos     uint64 `json:"pos,omitempty"`
	// Release and Commit name a worker's code.
	Release uint64 `json:"release,omitempty"`
	Commit  string `json:"commit,omitempty"`
	// Part is the WorkerPart.Name of the process that had an error, if the error belongs to an event.
	Part string `json:"part,omitempty"`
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
	// P50MS and P95MS are those of all runs in that time.
	P50MS float64 `json:"p50_ms"`
	P95MS float64 `json:"p95_ms"`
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
	// MemoryBytes is the peak of the worker's active processes, and CPUPercent their average while they ran. The
	// figures of parts are added up. Both are 0 where nothing was measured.
	MemoryBytes uint64  `json:"memory_bytes,omitempty"`
	CPUPercent  float64 `json:"cpu_percent,omitempty"`
}

// Overview returns what the console shows.
func (c *Client) Overview(ctx context.Context) (out Overview, err error) {
	return out, c.get(ctx, "/overview", nil, &out)
}

// Series returns the counts of the bot's last hour, or of its last day if span is "day" instead of "hour". If handler
// isn't "", it returns only the counts of that handler or command.
func (c *Client) Series(ctx context.Context, span, handler string) (out Series, err error) {
	return out, c.get(ctx, "/series", url.Values{"span": {span}, "handler": {handler}}, &out)
}
