package admin

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/internal/wire"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/input/kvjson"
	"github.com/botnode/botnode/internal/operator/errs"
)

// kvPath is where keys begin in a path.
const kvPath = "/v1/kv/"

// anyKey lets a key be any text by presenting it to the router as one escaped segment. The router
// cleans paths, which would change keys with slashes or dots.
func anyKey(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if key, ok := strings.CutPrefix(r.URL.Path, kvPath); ok {
			r = r.Clone(r.Context())
			r.URL.RawPath = kvPath + wire.Segment(key)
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
		return p, fmt.Errorf("%w: invalid value %q for timers: must be true or false", errs.ErrBadRequest, timers)
	}
	size := 0
	err = q.view(func(b *fsm.Bot) {
		for key, it := range scan(b, prefix, from) {
			if len(p.keys) == limit || size >= api.MaxKVPageBytes {
				p.next = key
				return
			}
			size += len(key) + len(it.Value)
			p.keys = append(p.keys, key)
			p.items = append(p.items, it)
		}
	})
	return p, err
}

// listKV responds with a page of keys. The header Botnode-Cursor has the ?cursor= of the next page.
func listKV(q *request) error {
	limit, err := q.limit(api.MaxKVPage)
	if err != nil {
		return err
	}
	query := q.URL.Query()
	p, err := q.readKV(query.Get("prefix"), fromCursor(query.Get("cursor")), limit)
	if err != nil {
		return err
	}
	if p.next != "" {
		q.w.Header().Set(wire.CursorHeader, toCursor(p.next))
	}
	q.w.Header().Set("Content-Type", "application/json")
	q.headerSent = true
	out := &arrayWriter{q: q}
	for i, key := range p.keys {
		if err := out.object(wire.EncodeJSON(q.visibleItem(key, p.items[i]))); err != nil {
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
		return errs.WithHint(fmt.Errorf("%w: key %q", errs.ErrNotFound, key), "`botnode kv list` shows the keys")
	}
	q.w.Header().Set("ETag", `"`+strconv.FormatUint(it.Version, 10)+`"`)
	return q.json(q.visibleItem(key, it))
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
		return fmt.Errorf("%w: %w", errs.ErrBadRequest, err)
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
		cmd.Conditional = true
		cmd.IfVersion = *version
	}
	now, err := q.state.WriteKV(q.Context(), cmd)
	if err != nil {
		return err
	}
	return q.json(map[string]any{"key": cmd.Change.Key, "version": now})
}

// importKV writes a list of keys in the form of listKV, all or none.
func importKV(q *request) error {
	if err := q.onlyParameters(); err != nil {
		return err
	}
	bot, err := q.bot()
	if err != nil {
		return err
	}
	list, err := kvjson.Read(q.Body, kvjson.Options{MaxKey: fsm.MaxKey, MaxValue: fsm.MaxValue, Now: time.Now()})
	if err != nil {
		return fmt.Errorf("%w: %w", errs.ErrBadRequest, err)
	}
	if len(list.Keys) > api.MaxKVImport {
		return fmt.Errorf("%w: too many keys: at most %d per request", errs.ErrBadRequest, api.MaxKVImport)
	}
	changes := make([]fsm.KVChange, len(list.Keys))
	for i, it := range list.Keys {
		changes[i] = fsm.KVChange{Key: it.Key, Value: it.Value, Expires: it.Expires}
	}
	if err := q.state.WriteKeys(q.Context(), bot, changes); err != nil {
		return err
	}
	return q.json(map[string]int{"written": len(list.Keys)})
}
