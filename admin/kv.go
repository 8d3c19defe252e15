package admin

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/botnode/botnode/fsm"
)

// Keys are listed in pages of at most MaxKVPage keys. A page also ends once its keys and values reach MaxKVPageBytes.
const (
	MaxKVPage      = 10_000
	MaxKVPageBytes = 4 << 20
)

// kvPath is where keys begin in a path.
const kvPath = "/v1/kv/"

// anyKey lets a key be any text by presenting it to the router as one escaped segment. The router
// cleans paths, which would change keys with slashes or dots.
func anyKey(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if key, ok := strings.CutPrefix(r.URL.Path, kvPath); ok {
			r = r.Clone(r.Context())
			r.URL.RawPath = kvPath + segment(key)
		}
		next.ServeHTTP(w, r)
	})
}

// kvPage is a page of keys with their items.
type kvPage struct {
	keys  []string
	items []fsm.KVItem
	next  string // first key of the next page, "" after the last
}

// readKV reads a page; ?timers=false skips timers. Values are immutable, so they can be encoded
// after the state's lock is released.
func (q *request) readKV(prefix, from string, limit int) (p kvPage, err error) {
	scan := (*fsm.Bot).KVScan
	switch timers := q.URL.Query().Get("timers"); timers {
	case "", "true":
	case "false":
		scan = (*fsm.Bot).KVWithoutTimers
	default:
		return p, fmt.Errorf("%w: timers=%s is neither true nor false", ErrBadRequest, timers)
	}
	size := 0
	err = q.view(func(b *fsm.Bot) {
		for key, it := range scan(b, prefix, from) {
			if len(p.keys) == limit || size >= MaxKVPageBytes {
				p.next = key
				return
			}
			size += len(key) + len(it.Value)
			p.keys, p.items = append(p.keys, key), append(p.items, it)
		}
	})
	return p, err
}

// listKV responds with a page of keys. The header Botnode-Cursor has the ?cursor= of the next page.
func listKV(q *request) error {
	limit, err := q.limit(MaxKVPage)
	if err != nil {
		return err
	}
	query := q.URL.Query()
	p, err := q.readKV(query.Get("prefix"), fromCursor(query.Get("cursor")), limit)
	if err != nil {
		return err
	}
	if p.next != "" {
		q.w.Header().Set(cursorHeader, toCursor(p.next))
	}
	q.w.Header().Set("Content-Type", "application/json")
	q.begun = true
	out := &arrayWriter{q: q}
	for i, key := range p.keys {
		if err := out.object(encodeJSON(kvItem(key, p.items[i]))); err != nil {
			return err
		}
	}
	return out.end()
}

func getKV(q *request) error {
	key := q.PathValue("key")
	var it fsm.KVItem
	var ok bool
	if err := q.view(func(b *fsm.Bot) { it, ok = b.KVGet(key) }); err != nil {
		return err
	}
	if !ok {
		return WithHint(fmt.Errorf("%w: key %q", ErrNotFound, key), "`botnode kv list` shows the keys")
	}
	q.w.Header().Set("ETag", `"`+strconv.FormatUint(it.Version, 10)+`"`)
	return q.json(kvItem(key, it))
}

// putKV stores the body unchanged as the value. With ?expires_ms= the key expires at that time.
func putKV(q *request) error {
	if err := q.onlyParameters("expires_ms"); err != nil {
		return err
	}
	expires, err := q.number("expires_ms")
	if err != nil {
		return err
	}
	value, err := io.ReadAll(q.Body)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrBadRequest, err)
	}
	return q.writeKV(fsm.KVChange{Value: value, Expires: int64(min(expires, 1<<62))})
}

func deleteKV(q *request) error {
	if err := q.onlyParameters(); err != nil {
		return err
	}
	return q.writeKV(fsm.KVChange{Delete: true})
}

// writeKV applies a change to the key that the request names.
func (q *request) writeKV(change fsm.KVChange) error {
	bot, err := q.bot()
	if err != nil {
		return err
	}
	cmd := &fsm.KVWrite{Bot: bot, Change: change}
	cmd.Change.Key = q.PathValue("key")
	version, err := q.ifMatch()
	if err != nil {
		return err
	}
	if version != nil {
		cmd.Conditional, cmd.IfVersion = true, *version
	}
	now, err := q.state.WriteKV(q.Context(), cmd)
	if err != nil {
		return err
	}
	return q.json(map[string]any{"key": cmd.Change.Key, "version": now})
}
