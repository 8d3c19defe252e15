package admin

import (
	"bytes"
	"compress/gzip"
	"context"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/internal/wire"
)

// overviewTTL is how long an overview is cached, and overviewTimeout bounds building one.
const (
	overviewTTL     = 900 * time.Millisecond
	overviewTimeout = 3 * time.Second
)

// overviews shares one overview among concurrent requests.
type overviews struct {
	read    func(context.Context) (api.Overview, error)
	lock    chan struct{} // lock for the fields below; holds a token while free
	at      time.Time
	latest  api.Overview
	encoded map[bool]encodedOverview // latest in encoded form; the key says whether texts are included
}

type encodedOverview struct{ plain, gzipped []byte }

// newOverviews builds overviews with read, or from the status alone if read is nil.
func newOverviews(read func(context.Context) (api.Overview, error), reporter Reporter) *overviews {
	if read == nil {
		read = func(ctx context.Context) (api.Overview, error) {
			st, err := reporter.Status(ctx)
			return api.Overview{
				AtMS: time.Now().UnixMilli(), Status: st, Activity: []api.Activity{}, Timeline: []api.Happening{},
			}, err
		}
	}
	o := &overviews{read: read, lock: make(chan struct{}, 1)}
	o.lock <- struct{}{}
	return o
}

// get returns an overview that is current, as JSON and compressed.
func (o *overviews) get(ctx context.Context, withText bool) (plain, gzipped []byte, err error) {
	select {
	case <-o.lock:
		defer func() { o.lock <- struct{}{} }()
	case <-ctx.Done():
		return nil, nil, ctx.Err()
	}
	if time.Since(o.at) >= overviewTTL {
		// Other requests may be waiting for this overview, so finish it even if this client disconnects.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), overviewTimeout)
		defer cancel()
		if o.latest, err = o.read(ctx); err != nil {
			return nil, nil, err
		}
		o.at = time.Now()
		o.encoded = make(map[bool]encodedOverview)
	}
	e, ok := o.encoded[withText]
	if !ok {
		e = encodeOverview(o.latest, withText)
		o.encoded[withText] = e
	}
	return e.plain, e.gzipped, nil
}

func encodeOverview(v api.Overview, withText bool) encodedOverview {
	if !withText {
		v.Status = StatusWithoutOutput(v.Status)
		v.Timeline = timelineWithoutText(v.Timeline)
	}
	plain := wire.EncodeJSON(v)
	return encodedOverview{plain, compressed(plain)}
}

// gzipWriters are reused, because each has a megabyte of tables. One more every second would have a large bot's node
// collect its garbage much more often, which costs more than the overview itself.
var gzipWriters = sync.Pool{New: func() any {
	w, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid
	return w
}}

func compressed(b []byte) []byte {
	var out bytes.Buffer
	w := gzipWriters.Get().(*gzip.Writer)
	defer gzipWriters.Put(w)
	w.Reset(&out)
	_, _ = w.Write(b) // to memory
	_ = w.Close()
	return out.Bytes()
}

// serve responds with an overview that may be up to a second old.
func (o *overviews) serve(q *request) error {
	plain, gzipped, err := o.get(q.Context(), q.seesText())
	if err != nil {
		return err
	}
	h := q.w.Header()
	h.Set("Content-Type", "application/json")
	h.Set("Cache-Control", "no-store")
	h.Set("Vary", "Accept-Encoding")
	if strings.Contains(q.Header.Get("Accept-Encoding"), "gzip") {
		h.Set("Content-Encoding", "gzip")
		plain = gzipped
	}
	q.w.WriteHeader(http.StatusOK)
	_, _ = q.w.Write(plain) // the client is gone if this fails
	return nil
}
