package admin

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/botnode/botnode/internal/kvjson"
)

// MaxKVImport is the most keys that one request writes.
const MaxKVImport = 5000

// importKV writes a list of keys in the form of listKV, all or none.
func importKV(q *request) error {
	if err := q.onlyParameters(); err != nil {
		return err
	}
	bot, err := q.bot()
	if err != nil {
		return err
	}
	list, err := kvjson.Read(q.Body, time.Now(), func(int) {})
	if err != nil {
		return fmt.Errorf("%w: %w", ErrBadRequest, err)
	}
	if len(list.Keys) > MaxKVImport {
		return fmt.Errorf("%w: one request writes at most %d keys", ErrBadRequest, MaxKVImport)
	}
	if err := q.state.WriteKeys(q.Context(), bot, list.Keys); err != nil {
		return err
	}
	return q.json(map[string]int{"written": len(list.Keys)})
}

// CopyKVs is CopyKV for up to MaxKVImport items, whose keys and values have at most 512 KiB in all. It writes all or
// none. A node that is too old for it returns ErrNotFound, and a cluster below rules 7 ErrRefused.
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
