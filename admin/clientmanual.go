package admin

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
)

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
	_, err := c.save(ctx, call{method: http.MethodGet, path: "/v1" + shardPath(id, "state")}, w)
	return err
}

// importPiece is roughly how many bytes ImportShard sends per request.
const importPiece = 512 << 10

// ImportShard loads what ExportShard wrote into the caches of a cluster in which the shard is not
// connected. next returns io.EOF after the last event.
func (c *Client) ImportShard(ctx context.Context, id string, of int, next func() (StateLine, error)) (count int, err error) {
	var piece []byte
	send := func() error {
		if len(piece) == 0 {
			return nil
		}
		q := url.Values{"of": {strconv.Itoa(of)}}
		err := c.do(ctx, call{method: http.MethodPost, path: "/v1" + shardPath(id, "state"), query: q, body: piece}, nil)
		piece = piece[:0]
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
		if len(piece)+len(b) > importPiece {
			if err := send(); err != nil {
				return count, err
			}
		}
		piece = append(append(piece, b...), '\n')
		count++
	}
}

func shardPath(id, verb string) string { return "/shards/" + segment(id) + "/" + verb }
