package api

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"unicode/utf8"

	"github.com/botnode/botnode/admin/internal/wire"
)

// Keys are listed in pages of at most MaxKVPage keys. A page also ends once its keys and values reach MaxKVPageBytes.
const (
	MaxKVPage      = 10_000
	MaxKVPageBytes = 4 << 20
)

// MaxKVImport is the most keys that one request writes.
const MaxKVImport = 5000

// Consistency of a read.
const (
	Local        = "local"        // the node's own state
	Linearizable = "linearizable" // everything that was committed before
)

// KVItem is one key of a bot's replicated store. Value is the value itself
// where it is JSON, else a JSON string of base64 with Base64 set.
type KVItem struct {
	Key string `json:"key"`
	// KeyBase64 carries a key that isn't UTF-8, which a JSON string can't hold. In Go, Key always has the exact key.
	KeyBase64 []byte          `json:"key_base64,omitempty"`
	Value     json.RawMessage `json:"value"`
	Base64    bool            `json:"base64,omitempty"`
	// ValueBase64 has the exact bytes of a JSON value that an encoder changes, as one with white space between its
	// tokens.
	ValueBase64 []byte `json:"value_base64,omitempty"`
	Version     uint64 `json:"version"`
	// ExpiresMS is when the key expires, in Unix milliseconds; 0 for never.
	ExpiresMS int64 `json:"expires_ms,omitempty"`
}

// NewKVItem returns the item that the API shows for a key and the bytes of its value.
func NewKVItem(key string, value []byte, version uint64, expiresMS int64) KVItem {
	out := KVItem{Key: key, Value: value, Version: version, ExpiresMS: expiresMS}
	if !utf8.ValidString(key) {
		out.KeyBase64 = []byte(key)
	}
	switch {
	case !json.Valid(value) || !utf8.Valid(value):
		out.Value, _ = json.Marshal(base64.StdEncoding.EncodeToString(value)) // a string always marshals
		out.Base64 = true
	case !bytes.Equal(wire.EncodeJSON(out.Value), value):
		out.ValueBase64 = value
	}
	return out
}

// UnmarshalJSON implements json.Unmarshaler.
func (k *KVItem) UnmarshalJSON(b []byte) error {
	type plain KVItem
	if err := json.Unmarshal(b, (*plain)(k)); err != nil {
		return err
	}
	if len(k.KeyBase64) > 0 {
		k.Key = string(k.KeyBase64)
	}
	return nil
}

// Bytes returns the value as it was written.
func (k KVItem) Bytes() ([]byte, error) {
	switch {
	case k.Base64:
		var text string
		if err := json.Unmarshal(k.Value, &text); err != nil {
			return nil, err
		}
		return base64.StdEncoding.DecodeString(text)
	case len(k.ValueBase64) > 0 || len(k.Value) == 0:
		return k.ValueBase64, nil
	}
	return wire.Compact(k.Value)
}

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
		cursor = next
		if cursor == "" {
			return all, nil
		}
	}
}

// KVPage returns a page of the keys that start with prefix, in order: at most limit, or the node's maximum if limit
// is 0. Pass the cursor "" for the first page. next is the cursor of the following page, or "" after the last.
func (c *Client) KVPage(
	ctx context.Context, prefix, cursor string, limit int,
) (items []KVItem, next string, err error) {
	q := url.Values{"prefix": {prefix}}
	next, err = c.page(ctx, "/kv", q, cursor, limit, &items)
	return items, next, err
}

// KVPageWithoutTimers is like KVPage but skips the bot's timers, which are stored as keys and may
// be very many. A prefix that matches only timers still lists them.
func (c *Client) KVPageWithoutTimers(
	ctx context.Context, prefix, cursor string, limit int,
) (items []KVItem, next string, err error) {
	next, err = c.page(ctx, "/kv", url.Values{"prefix": {prefix}, "timers": {"false"}}, cursor, limit, &items)
	return items, next, err
}

// KV returns a key's item. consistency is Local or Linearizable; "" means Local.
func (c *Client) KV(ctx context.Context, key, consistency string) (out KVItem, err error) {
	q := url.Values{}
	if consistency != "" {
		q.Set("consistency", consistency)
	}
	return out, c.get(ctx, "/kv/"+wire.Segment(key), q, &out)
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

func (c *Client) writeKV(
	ctx context.Context, method, key string, value []byte, q url.Values, ifVersion *uint64,
) (uint64, error) {
	r := call{method: method, path: "/v1/kv/" + wire.Segment(key), query: q, body: value, header: http.Header{}}
	if ifVersion != nil {
		r.header.Set("If-Match", strconv.Quote(wire.Number(*ifVersion)))
	}
	var out KVItem
	return out.Version, c.do(ctx, r, &out)
}

// CopyKVs is CopyKV for up to MaxKVImport items, whose keys and values have at most 512 KiB in all. It writes all items
// or none.
func (c *Client) CopyKVs(ctx context.Context, items []KVItem) error {
	body := []byte{'['}
	for i, it := range items {
		value, err := it.Bytes()
		if err != nil {
			return fmt.Errorf("key %q: %w", it.Key, err)
		}
		if i > 0 {
			body = append(body, ',')
		}
		body = base64.StdEncoding.AppendEncode(append(body, `{"key_base64":"`...), []byte(it.Key))
		body = base64.StdEncoding.AppendEncode(append(body, `","value_base64":"`...), value)
		body = strconv.AppendInt(append(body, `","expires_ms":`...), it.ExpiresMS, 10)
		body = append(body, '}')
	}
	return c.do(ctx, call{method: http.MethodPost, path: "/v1/kv", body: append(body, ']')}, nil)
}
