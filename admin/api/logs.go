package api

import (
	"context"
	"net/url"
	"strconv"
	"time"
)

// The streams of a LogLine.
const (
	LogStdout  = "stdout"
	LogStderr  = "stderr"
	LogBotnode = "botnode" // botnode has written the line, and not the program
)

// The kinds of botnode's own lines.
const (
	LogStart   = "start"   // a process of the bot starts
	LogStop    = "stop"    // it has ended as planned
	LogRestart = "restart" // a setting has asked for its restart
	LogCrash   = "crash"   // it has ended unplanned
	LogDeploy  = "deploy"  // the next process runs another release than the last one
	LogMove    = "move"    // the bot has come from another node
	LogReruns  = "reruns"  // the process has asked for an event's key, so its interrupted listeners run again
	LogWarning = "warning" // something may keep the process from answering
	LogDropped = "dropped" // lines are missing here
	LogErased  = "erased"  // `botnode forget` has erased the node's earlier lines
)

// DefaultLogLines is used if a LogsQuery doesn't say where to begin. MaxLogLines bounds LogsQuery.Last.
const (
	DefaultLogLines = 100
	MaxLogLines     = 10000
)

// MaxLogContext bounds LogsQuery.Before and LogsQuery.After.
const MaxLogContext = 100

// The reasons of DroppedLogs.
const (
	DroppedForAge   = "age"
	DroppedForSize  = "size"
	DroppedByForget = "forget"
	DroppedForRate  = "rate" // they came faster than the node could keep them
)

// LogsQuery selects lines of a worker's output.
type LogsQuery struct {
	// Last begins the answer at that many lines before the end. Since begins it that long ago. If both are set, the
	// later beginning counts.
	Last  int
	Since time.Duration
	// FromMS and UntilMS, unless 0, are the first and the last LogLine.AtMS that are wanted. Last counts back from
	// UntilMS.
	FromMS, UntilMS int64
	// Cursor continues an earlier answer, which any node may have given. Last, Since and FromMS must then be 0.
	Cursor string
	// Grep is a regular expression in the syntax of package regexp. It leaves out the lines that don't match.
	Grep string
	// Before and After add that many of the same node's lines around each match. Last counts only the matches.
	Before, After int
}

// Logs is the answer to GET /v1/logs: a page of what a bot's worker has printed, on whichever node.
type Logs struct {
	Bot string `json:"bot"`
	// Lines are in the order of their times, the oldest first.
	Lines []LogLine `json:"lines"`
	// Cursor asks for what follows. More says that further lines exist already.
	Cursor string `json:"cursor"`
	More   bool   `json:"more,omitempty"`
	// Missing has the nodes whose lines this answer lacks.
	Missing []MissingLogs `json:"missing"`
	// Dropped tells of lines that this answer may lack, because their node no longer has them.
	Dropped []DroppedLogs `json:"dropped,omitempty"`
}

// DroppedLogs says that a node has dropped its lines up to a time. With DroppedForRate it has dropped only some lines
// just before that time, and LogsQuery.Grep has left out the line that says so.
type DroppedLogs struct {
	Node string `json:"node"`
	Why  string `json:"why"`
	AtMS int64  `json:"at_ms"`
}

// LogLine is a line that a worker has printed, or that botnode has written about the worker.
type LogLine struct {
	// AtMS is when Node got the line, by that node's clock.
	AtMS int64  `json:"at_ms"`
	Node string `json:"node"`
	// Host names the `botnode run` that has started the program. It is empty for a node's own worker.
	Host string `json:"host,omitempty"`
	// Part is the WorkerPart.Name of the process, if the line is known to belong to one part.
	Part   string `json:"part,omitempty"`
	Stream string `json:"stream"`
	// Kind is set if Stream is LogBotnode.
	Kind string `json:"kind,omitempty"`
	// PID is the id of the program's first process, and Release the deployed code that it runs. Each may be 0.
	PID     int    `json:"pid,omitempty"`
	Release uint64 `json:"release,omitempty"`
	// Text has no control characters but tabs. It may quote users, so escape it for display.
	Text string `json:"text"`
	// Context marks a line that is there only for LogsQuery.Before or After. With those, BeginsGroup marks a line whose
	// predecessor is left out.
	Context     bool `json:"context,omitempty"`
	BeginsGroup bool `json:"begins_group,omitempty"`
}

// MissingLogs says why an answer lacks a node's lines.
type MissingLogs struct {
	Node    string `json:"node"`
	Message string `json:"message"`
}

// Logs returns a page of the output of the bot's worker. It needs the right operator.
func (c *Client) Logs(ctx context.Context, q LogsQuery) (out Logs, err error) {
	values := url.Values{"cursor": {q.Cursor}, "grep": {q.Grep}}
	for name, number := range map[string]int64{
		"last": int64(q.Last), "from_ms": q.FromMS, "until_ms": q.UntilMS,
		"before": int64(q.Before), "after": int64(q.After),
	} {
		if number != 0 {
			values.Set(name, strconv.FormatInt(number, 10))
		}
	}
	if q.Since != 0 {
		values.Set("since", q.Since.String())
	}
	return out, c.get(ctx, "/logs", values, &out)
}
