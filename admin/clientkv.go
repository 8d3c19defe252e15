package admin

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
)

// KVList returns all keys that start with prefix. KVPage is for stores that are
// too large for that.
func (c *Client) KVList(ctx context.Context, prefix string) ([]KVItem, error) {
	all := []KVItem{}
	for cursor := ""; ; {
		page, next, err := c.KVPage(ctx, prefix, cursor, 0)
		if err != nil {
			return nil, err
		}
		all = append(all, page...)
		if cursor = next; cursor == "" {
			return all, nil
		}
	}
}

// KVPage returns a page of the keys that start with prefix, in order: at most limit, or the node's maximum if limit
// is 0. Pass the cursor "" for the first page. next is the cursor of the following page, or "" after the last.
func (c *Client) KVPage(ctx context.Context, prefix, cursor string, limit int) (items []KVItem, next string, err error) {
	q := url.Values{"prefix": {prefix}}
	next, err = c.page(ctx, "/kv", q, cursor, limit, &items)
	return items, next, err
}

// KVPageWithoutTimers is like KVPage but skips the bot's timers, which are stored as keys and may
// be very many. A prefix that matches only timers still lists them.
func (c *Client) KVPageWithoutTimers(ctx context.Context, prefix, cursor string, limit int) (items []KVItem, next string, err error) {
	next, err = c.page(ctx, "/kv", url.Values{"prefix": {prefix}, "timers": {"false"}}, cursor, limit, &items)
	return items, next, err
}

// page reads a page of a list, and returns the cursor of the next one.
func (c *Client) page(ctx context.Context, path string, q url.Values, cursor string, limit int, out any) (next string, err error) {
	h, err := c.pageHeader(ctx, path, q, cursor, limit, out)
	return h.Get(cursorHeader), err
}

func (c *Client) pageHeader(ctx context.Context, path string, q url.Values, cursor string, limit int, out any) (http.Header, error) {
	if cursor != "" {
		q.Set("cursor", cursor)
	}
	if limit > 0 {
		q.Set("limit", strconv.Itoa(limit))
	}
	return c.doHeader(ctx, call{method: http.MethodGet, path: "/v1" + path, query: q}, out)
}

// KV returns a key's item. consistency is Local or Linearizable; "" means Local.
func (c *Client) KV(ctx context.Context, key, consistency string) (out KVItem, err error) {
	q := url.Values{}
	if consistency != "" {
		q.Set("consistency", consistency)
	}
	return out, c.get(ctx, "/kv/"+segment(key), q, &out)
}

// PutKV writes a key and returns its new version. If ifVersion is not nil, it must match the key's current version.
func (c *Client) PutKV(ctx context.Context, key string, value []byte, ifVersion *uint64) (uint64, error) {
	return c.writeKV(ctx, http.MethodPut, key, value, nil, ifVersion)
}

// DeleteKV deletes a key. If ifVersion is not nil, it must match the key's current version.
func (c *Client) DeleteKV(ctx context.Context, key string, ifVersion *uint64) error {
	_, err := c.writeKV(ctx, http.MethodDelete, key, nil, nil, ifVersion)
	return err
}

// CopyKV writes an item that was listed from another store: its key, value and expiry. The item gets a new version.
func (c *Client) CopyKV(ctx context.Context, it KVItem) error {
	value, err := it.Bytes()
	if err != nil {
		return err
	}
	q := url.Values{}
	if it.ExpiresMS > 0 {
		q.Set("expires_ms", strconv.FormatInt(it.ExpiresMS, 10))
	}
	_, err = c.writeKV(ctx, http.MethodPut, it.Key, value, q, nil)
	return err
}

func (c *Client) writeKV(ctx context.Context, method, key string, value []byte, q url.Values, ifVersion *uint64) (uint64, error) {
	r := call{method: method, path: "/v1/kv/" + segment(key), query: q, body: value, header: http.Header{}}
	if ifVersion != nil {
		r.header.Set("If-Match", strconv.Quote(number(*ifVersion)))
	}
	var out KVItem
	return out.Version, c.do(ctx, r, &out)
}
