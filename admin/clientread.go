package admin

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"
)

// Consistency of a read.
const (
	Local        = "local"        // the node's own state
	Linearizable = "linearizable" // everything that was committed before
)

// Status returns what the node knows of its cluster. all lists every shard,
// however many there are.
func (c *Client) Status(ctx context.Context, all bool) (st Status, err error) {
	q := url.Values{}
	if all {
		q.Set("shards", "all")
	}
	return st, c.get(ctx, "/status", q, &st)
}

// Nodes returns the nodes.
func (c *Client) Nodes(ctx context.Context) (out []Node, err error) {
	return out, c.get(ctx, "/nodes", nil, &out)
}

// Node returns one node.
func (c *Client) Node(ctx context.Context, id string) (out Node, err error) {
	return out, c.get(ctx, "/nodes/"+segment(id), nil, &out)
}

// Shards returns all shards.
func (c *Client) Shards(ctx context.Context) (out []Shard, err error) {
	return out, c.get(ctx, "/shards", nil, &out)
}

// Shard returns one shard of the client's bot.
func (c *Client) Shard(ctx context.Context, id string) (out Shard, err error) {
	return out, c.get(ctx, "/shards/"+segment(id), nil, &out)
}

// Bots returns the bots.
func (c *Client) Bots(ctx context.Context) (out []Bot, err error) {
	return out, c.get(ctx, "/bots", nil, &out)
}

// Digest returns the digest of the node's applied state.
func (c *Client) Digest(ctx context.Context) (out Digest, err error) {
	return out, c.get(ctx, "/digest", nil, &out)
}

// Guild returns a cached guild as Discord writes it.
func (c *Client) Guild(ctx context.Context, id string) (out json.RawMessage, err error) {
	return out, c.get(ctx, "/cache/guilds/"+segment(id), nil, &out)
}

// GuildList returns a cached list of a guild: channels, roles, members,
// emojis, voice_states or threads.
func (c *Client) GuildList(ctx context.Context, id, kind string) (json.RawMessage, error) {
	out := []json.RawMessage{}
	for cursor := ""; ; {
		page, next, err := c.GuildListPage(ctx, id, kind, cursor)
		if err != nil {
			return nil, err
		}
		out = append(out, page...)
		if cursor = next; cursor == "" {
			return encodeJSON(out), nil
		}
	}
}

// guildListPage is how many objects of a guild are read at a time.
const guildListPage = 1000

// GuildListPage returns some objects of a guild's list, and the cursor of the next
// page, "" after the last one. The first page has the cursor "".
func (c *Client) GuildListPage(ctx context.Context, id, kind, cursor string) (page []json.RawMessage, next string, err error) {
	next, err = c.page(ctx, "/cache/guilds/"+segment(id)+"/"+segment(kind), url.Values{}, cursor, guildListPage, &page)
	return page, next, err
}

// User returns a cached user as Discord writes it.
func (c *Client) User(ctx context.Context, id string) (out json.RawMessage, err error) {
	return out, c.get(ctx, "/cache/users/"+segment(id), nil, &out)
}

// CacheStats returns how much is cached.
func (c *Client) CacheStats(ctx context.Context) (out []CacheStats, err error) {
	return out, c.get(ctx, "/cache/stats", nil, &out)
}

// SyncCaches returns when the node's caches have every event that the cluster had read from Discord before the call.
func (c *Client) SyncCaches(ctx context.Context) error {
	return c.get(ctx, "/cache/stats", url.Values{"consistency": {Linearizable}}, new([]CacheStats))
}

// Config returns the bot's replicated configuration.
func (c *Client) Config(ctx context.Context) (out BotConfig, err error) {
	return out, c.get(ctx, "/config", nil, &out)
}

// SaveSnapshot writes a backup of the node's applied state to w.
func (c *Client) SaveSnapshot(ctx context.Context, w io.Writer) (int64, error) {
	return c.save(ctx, call{method: http.MethodGet, path: "/v1/snapshot"}, w)
}

// save writes an answer's body to w.
func (c *Client) save(ctx context.Context, r call, w io.Writer) (int64, error) {
	res, err := c.open(ctx, r)
	if err != nil {
		return 0, err
	}
	defer func() { _ = res.Body.Close() }()
	n, err := io.Copy(w, res.Body)
	if err != nil {
		return n, c.failed(r, err)
	}
	return n, nil
}

// Ready returns the node's failed readiness checks, or none if it is ready.
func (c *Client) Ready(ctx context.Context) ([]string, error) {
	to, err := c.url(call{path: "/readyz", query: url.Values{"verbose": {""}}})
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, to, nil)
	if err != nil {
		return nil, err
	}
	res, err := c.httpClient().Do(req)
	if err != nil {
		return nil, c.failed(call{method: http.MethodGet}, err)
	}
	defer func() { _ = res.Body.Close() }()
	b, err := io.ReadAll(io.LimitReader(res.Body, 1<<16))
	if err != nil {
		return nil, c.failed(call{method: http.MethodGet}, err)
	}
	if res.StatusCode == http.StatusOK {
		return nil, nil
	}
	if res.StatusCode != http.StatusServiceUnavailable {
		return nil, errors.New("/readyz answers " + res.Status)
	}
	var missing []string
	for line := range strings.SplitSeq(string(b), "\n") {
		if m, bad := strings.CutPrefix(line, "[-] "); bad {
			missing = append(missing, m)
		}
	}
	return missing, nil
}
