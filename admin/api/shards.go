package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/botnode/botnode/admin/internal/wire"
)

// Shards returns all shards.
func (c *Client) Shards(ctx context.Context) (out []Shard, err error) {
	return out, c.get(ctx, "/shards", nil, &out)
}

// Shard returns one shard of the client's bot.
func (c *Client) Shard(ctx context.Context, id string) (out Shard, err error) {
	return out, c.get(ctx, "/shards/"+wire.Segment(id), nil, &out)
}

// MoveShard moves a shard to a node and pins it there. If to is "", it removes the pin, so that the
// cluster may place the shard again.
func (c *Client) MoveShard(ctx context.Context, id, to string) error {
	return c.command(ctx, http.MethodPost, "/shards/"+wire.Segment(id)+"/move", wire.Target{To: to, Release: to == ""})
}

// Takeover is MoveShard for all shards of the bot.
func (c *Client) Takeover(ctx context.Context, to string) error {
	return c.command(ctx, http.MethodPost, "/takeover", wire.Target{To: to, Release: to == ""})
}

// ReshardRequest is the body of POST /v1/reshard.
type ReshardRequest struct {
	// To is the new number of shards: a multiple of the current number.
	To int `json:"to"`
	// DryRun only reports the cost.
	DryRun bool `json:"dry_run,omitempty"`
	// Abort cancels resharding, as long as no new shard has taken over its guilds.
	Abort bool `json:"abort,omitempty"`
}

// Reshard is the answer to POST /v1/reshard: the progress or the cost of resharding a bot.
type Reshard struct {
	Bot  string `json:"bot"`
	From int    `json:"from"`
	To   int    `json:"to"` // 0 if the bot isn't resharding
	// Done is how many of the new shards have their guilds.
	Done int `json:"done"`
	// Starts is how many of today's session starts the remaining shards need. Left is how many are
	// available, not counting the reserve.
	Starts int `json:"starts"`
	Left   int `json:"left"`
	// RestMS estimates how long the remaining shards take, in milliseconds.
	RestMS int64 `json:"rest_ms"`
	// VoiceCalls is how many of the bot's voice calls resharding would end. It is 0 once resharding has begun.
	VoiceCalls int `json:"voice_calls,omitempty"`
}

// Reshard raises the running bot's shard count. It returns at once; the status shows the progress.
func (c *Client) Reshard(ctx context.Context, req ReshardRequest) (out Reshard, err error) {
	return out, c.post(ctx, "/reshard", req, &out)
}

// Resume holds what is needed to resume the session of a disconnected shard, in the same cluster or
// another. Together with the bot's token it gives control of the session.
type Resume struct {
	Schema    int    `json:"schema"` // 1
	ClusterID string `json:"cluster_id"`
	Bot       string `json:"bot"`
	// UserID is the bot's account at Discord, "" if it is not known.
	UserID    string `json:"user_id"`
	Shard     int    `json:"shard"`
	Total     int    `json:"total"`
	SessionID string `json:"session_id"` // "" if the shard had no session
	ResumeURL string `json:"resume_url"`
	// Seq is the number of the last event that the cluster has committed.
	Seq     int64  `json:"seq"`
	Guilds  int    `json:"guilds"`
	Intents uint64 `json:"intents"`
	// User is Discord's user object for the bot's account. Discord sends it only in READY, so a resumed session
	// wouldn't get it.
	User json.RawMessage `json:"user,omitempty"`
	// Undone counts the committed events that handlers haven't finished. They stay in the original
	// cluster, which goes on handling them.
	Undone       int           `json:"undone"`
	UndoneEvents []UndoneEvent `json:"undone_events,omitempty"` // the oldest of them
	At           time.Time     `json:"at"`
}

// UndoneEvent is an event that was not handled when its shard was disconnected.
type UndoneEvent struct {
	Pos      uint64   `json:"pos"`
	Seq      int64    `json:"seq"`
	Type     string   `json:"type"`
	Guild    string   `json:"guild_id,omitempty"`
	Handlers []string `json:"handlers"`
}

// DisconnectRequest is the body of POST /v1/shards/{id}/disconnect.
type DisconnectRequest struct {
	// DrainMS is how long to wait for events that are not handled yet; nil for the default, 20 s.
	DrainMS *int64 `json:"drain_ms,omitempty"`
}

// ConnectRequest is the body of POST /v1/shards/{id}/connect.
type ConnectRequest struct {
	Of     int     `json:"of,omitempty"`     // how many shards the bot has in all
	To     string  `json:"to,omitempty"`     // the node that gets it; "" for any
	Resume *Resume `json:"resume,omitempty"` // session to resume; nil for the recorded one, or a new one
	Check  bool    `json:"check,omitempty"`  // only say whether it would be refused
}

// StateLine is one event of a shard's exported guilds: a line of JSON.
type StateLine struct {
	T string          `json:"t"`
	D json.RawMessage `json:"d"`
}

// DisconnectShard takes a shard off Discord without ending its session. drain is
// how long to wait for events that are not handled yet.
func (c *Client) DisconnectShard(ctx context.Context, id string, drain time.Duration) (out Resume, err error) {
	ms := drain.Milliseconds()
	return out, c.post(ctx, shardPath(id, "disconnect"), DisconnectRequest{DrainMS: &ms}, &out)
}

// ConnectShard connects a shard and returns its resulting state.
func (c *Client) ConnectShard(ctx context.Context, id string, req ConnectRequest) (out Shard, err error) {
	return out, c.post(ctx, shardPath(id, "connect"), req, &out)
}

// RenewShard starts a new session for a shard and returns the shard's resulting state. Unless the
// shard is connected, the bot loses what Discord sends in between.
func (c *Client) RenewShard(ctx context.Context, id string) (out Shard, err error) {
	return out, c.do(ctx, call{method: http.MethodPost, path: "/v1" + shardPath(id, "renew")}, &out)
}

// ExportShard writes the cached guilds of a disconnected shard to w, one Discord event per line.
func (c *Client) ExportShard(ctx context.Context, id string, w io.Writer) error {
	_, err := c.download(ctx, call{method: http.MethodGet, path: "/v1" + shardPath(id, "state")}, w)
	return err
}

// ImportShard loads what ExportShard wrote into the caches of a cluster in which the shard is not
// connected. next returns io.EOF after the last event.
func (c *Client) ImportShard(
	ctx context.Context, id string, of int, next func() (StateLine, error),
) (count int, err error) {
	var chunk []byte
	send := func() error {
		if len(chunk) == 0 {
			return nil
		}
		q := url.Values{"of": {strconv.Itoa(of)}}
		r := call{method: http.MethodPost, path: "/v1" + shardPath(id, "state"), query: q, body: chunk}
		err := c.do(ctx, r, nil)
		chunk = chunk[:0]
		return err
	}
	for {
		l, err := next()
		if errors.Is(err, io.EOF) {
			return count, send()
		}
		if err != nil {
			return count, fmt.Errorf("%w: %w", ErrBadRequest, err)
		}
		b, err := json.Marshal(l)
		if err != nil {
			return count, fmt.Errorf("%w: %w", ErrBadRequest, err)
		}
		if len(chunk)+len(b) > wire.ImportChunk {
			if err := send(); err != nil {
				return count, err
			}
		}
		chunk = append(append(chunk, b...), '\n')
		count++
	}
}

func shardPath(id, verb string) string { return "/shards/" + wire.Segment(id) + "/" + verb }
