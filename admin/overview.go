package admin

import (
	"bytes"
	"compress/gzip"
	"context"
	"net/http"
	"strings"
	"time"
)

// Overview is the answer to GET /v1/overview: all that the console shows at once.
type Overview struct {
	AtMS     int64       `json:"at_ms"`
	Status   Status      `json:"status"` // with all shards
	Activity []Activity  `json:"activity"`
	Timeline []Happening `json:"timeline"` // the newest first
}

// Activity is what the nodes recently did for a bot.
type Activity struct {
	Bot string `json:"bot"`
	// Events counts the events from Discord in each of the last 60 seconds, oldest first. Likewise,
	// Answers counts the handlers' successful turns, and Failures the failed ones.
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

// HandlerActivity is what a handler or a command did in the last five minutes.
type HandlerActivity struct {
	Name   string `json:"name"`
	Count  uint64 `json:"count"`
	Failed uint64 `json:"failed"` // included in Count
	// P50MS and P95MS are percentiles of the time from an event to the end of its turn, accurate to about 10%.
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
	HappenedDeploy   = "deployed" // a restart of a worker that was asked for has succeeded
	HappenedDown     = "down"     // no node had a leader, from SinceMS to AtMS
	HappenedGap      = "gap"      // events may be lost; Code says why
	HappenedWarning  = "warning"  // a line of a node's log, with its code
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
	// Guild, Channel, User and Pos are those of the event at which a warning occurred last, as far as it has them.
	Guild   string `json:"guild_id,omitempty"`
	Channel string `json:"channel_id,omitempty"`
	User    string `json:"user_id,omitempty"`
	Pos     uint64 `json:"pos,omitempty"`
}

// overviewFor is how long an overview is cached, and overviewTimeout bounds building one.
const (
	overviewFor     = 900 * time.Millisecond
	overviewTimeout = 3 * time.Second
)

// overviews shares one overview among concurrent requests.
type overviews struct {
	read  func(context.Context) (Overview, error)
	turn  chan struct{} // lock for the fields below; holds a token while free
	at    time.Time
	plain []byte
	small []byte // plain, compressed
}

// newOverviews builds overviews with read, or from the status alone if read is nil.
func newOverviews(read func(context.Context) (Overview, error), reporter Reporter) *overviews {
	if read == nil {
		read = func(ctx context.Context) (Overview, error) {
			st, err := reporter.Status(ctx)
			return Overview{AtMS: time.Now().UnixMilli(), Status: st, Activity: []Activity{}, Timeline: []Happening{}}, err
		}
	}
	o := &overviews{read: read, turn: make(chan struct{}, 1)}
	o.turn <- struct{}{}
	return o
}

// get returns an overview that is current, as JSON and compressed.
func (o *overviews) get(ctx context.Context) (plain, small []byte, err error) {
	select {
	case <-o.turn:
		defer func() { o.turn <- struct{}{} }()
	case <-ctx.Done():
		return nil, nil, ctx.Err()
	}
	if time.Since(o.at) < overviewFor {
		return o.plain, o.small, nil
	}
	// Other requests may be waiting for this overview, so finish it even if this client disconnects.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), overviewTimeout)
	defer cancel()
	v, err := o.read(ctx)
	if err != nil {
		return nil, nil, err
	}
	plain = encodeJSON(v)
	o.at, o.plain, o.small = time.Now(), plain, compressed(plain)
	return o.plain, o.small, nil
}

func compressed(b []byte) []byte {
	var out bytes.Buffer
	w, _ := gzip.NewWriterLevel(&out, gzip.BestSpeed) // the level is valid
	_, _ = w.Write(b)                                 // to memory
	_ = w.Close()
	return out.Bytes()
}

// serve responds with an overview that may be up to a second old.
func (o *overviews) serve(q *request) error {
	plain, small, err := o.get(q.Context())
	if err != nil {
		return err
	}
	h := q.w.Header()
	h.Set("Content-Type", "application/json")
	h.Set("Cache-Control", "no-store")
	h.Set("Vary", "Accept-Encoding")
	if strings.Contains(q.Header.Get("Accept-Encoding"), "gzip") {
		h.Set("Content-Encoding", "gzip")
		plain = small
	}
	q.w.WriteHeader(http.StatusOK)
	_, _ = q.w.Write(plain) // the client is gone if this fails
	return nil
}

// Overview returns what the console shows.
func (c *Client) Overview(ctx context.Context) (out Overview, err error) {
	return out, c.get(ctx, "/overview", nil, &out)
}
