package admin

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// RestoreOptions say how a backup is restored.
type RestoreOptions struct {
	// ClusterID, if set, must be the id of the cluster that is restored into.
	ClusterID string
	// KeepSessions makes the shards resume the sessions in the backup.
	KeepSessions bool
}

// RestoreResult is the answer to POST /v1/restore.
type RestoreResult struct {
	Generation   uint64    `json:"generation"`   // the new generation
	ClusterID    string    `json:"cluster_id"`   // this cluster's id, which a restore keeps
	FromCluster  string    `json:"from_cluster"` // id of the cluster that made the backup
	BackupIndex  uint64    `json:"backup_index"`
	Created      time.Time `json:"created"` // when the backup was made
	SessionsKept bool      `json:"sessions_kept"`
}

// Backups writes and restores backups of the cluster's state.
type Backups interface {
	// SaveSnapshot writes a backup of the applied state.
	SaveSnapshot(ctx context.Context, w io.Writer) error
	// RestoreSnapshot replaces the state of the whole cluster by that of a backup,
	// in a new generation. Nothing changes before all of the backup was verified.
	RestoreSnapshot(ctx context.Context, from io.Reader, o RestoreOptions) (RestoreResult, error)
}

// pacedBody applies a deadline to each read of a large body instead of to the whole body.
type pacedBody struct {
	q *request
}

func (b pacedBody) Read(p []byte) (int, error) {
	_ = http.NewResponseController(b.q.w).SetReadDeadline(time.Now().Add(streamTimeout)) // only a test's writer lacks deadlines
	return b.q.whole.Read(p)
}

// restore replaces the cluster's state by the backup in the body.
func (r backupRoutes) restore(q *request) error {
	keep := false
	if text := q.URL.Query().Get("keep_sessions"); text != "" {
		var err error
		if keep, err = strconv.ParseBool(text); err != nil {
			return fmt.Errorf("%w: keep_sessions=%s is neither true nor false", ErrBadRequest, text)
		}
	}
	q.unbounded()
	res, err := r.RestoreSnapshot(q.Context(), pacedBody{q}, RestoreOptions{ClusterID: q.URL.Query().Get("cluster"), KeepSessions: keep})
	q.piece()
	if err != nil {
		return err
	}
	return q.json(res)
}

// RestoreSnapshot uploads a backup of size bytes, which replaces the state of the whole cluster.
func (c *Client) RestoreSnapshot(ctx context.Context, from io.Reader, size int64, o RestoreOptions) (out RestoreResult, err error) {
	q := url.Values{"keep_sessions": {strconv.FormatBool(o.KeepSessions)}}
	if o.ClusterID != "" {
		q.Set("cluster", o.ClusterID)
	}
	return out, c.do(ctx, call{method: http.MethodPost, path: "/v1/restore", query: q, stream: from, size: size}, &out)
}
