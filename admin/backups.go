package admin

import (
	"context"
	"io"
	"net/http"
	"time"

	"github.com/botnode/botnode/admin/api"
)

// Backups writes and restores backups of the cluster's state.
type Backups interface {
	// SaveSnapshot writes a backup of the applied state.
	SaveSnapshot(ctx context.Context, w io.Writer) error
	// RestoreSnapshot replaces the state of the whole cluster by that of a backup,
	// in a new generation. Nothing changes before all of the backup was verified.
	RestoreSnapshot(ctx context.Context, from io.Reader, o api.RestoreOptions) (api.RestoreResult, error)
}

// backupRoutes write and restore backups.
type backupRoutes struct{ Backups }

// save writes a backup.
func (r backupRoutes) save(q *request) error {
	// A follower may not have applied the last acknowledged write yet. Without a leader it still saves what it has.
	ctx, cancel := context.WithTimeout(q.Context(), syncTimeout)
	defer cancel()
	_ = q.state.Sync(ctx)
	return r.SaveSnapshot(q.Context(), snapshotWriter{q})
}

// restore replaces the cluster's state by the backup in the body.
func (r backupRoutes) restore(q *request) error {
	keep, err := q.boolean("keep_sessions")
	if err != nil {
		return err
	}
	o := api.RestoreOptions{ClusterID: q.URL.Query().Get("cluster"), KeepSessions: keep != nil && *keep}
	if o.Hold, err = q.boolean("hold"); err != nil {
		return err
	}
	q.clearDeadlines()
	res, err := r.RestoreSnapshot(q.Context(), pacedBody{q}, o)
	q.extendDeadline()
	if err != nil {
		return err
	}
	return q.json(res)
}

// snapshotWriter delays the response's header until the first byte, so that an earlier error can
// still be sent as an error response.
type snapshotWriter struct{ q *request }

func (w snapshotWriter) Write(b []byte) (int, error) {
	if !w.q.headerSent {
		w.q.headerSent = true
		h := w.q.w.Header()
		h.Set("Content-Type", "application/octet-stream")
		h.Set("Content-Disposition",
			`attachment; filename="botnode-`+time.Now().UTC().Format("20060102-150405")+`.backup"`)
	}
	w.q.extendDeadline()
	return w.q.w.Write(b)
}

// pacedBody applies a deadline to each read of a large body instead of to the whole body.
type pacedBody struct {
	q *request
}

func (b pacedBody) Read(p []byte) (int, error) {
	// The error is ignored, because only a test's writer lacks deadlines.
	_ = http.NewResponseController(b.q.w).SetReadDeadline(time.Now().Add(streamTimeout))
	return b.q.rawBody.Read(p)
}

// Origins looks for the cluster that saved a backup.
type Origins interface {
	// FindOrigin returns the address at which a node of the cluster o answers, or "" if none does or if o is this
	// cluster.
	FindOrigin(ctx context.Context, o api.Origin) (addr string)
}

// originRoutes serve Origins.
type originRoutes struct{ Origins }

func (r originRoutes) find(q *request) error {
	var o api.Origin
	if err := q.body(&o); err != nil {
		return err
	}
	return q.json(api.OriginFound{Addr: r.FindOrigin(q.Context(), o)})
}
