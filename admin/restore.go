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
	// Hold says whether the restored bots are held until ReleaseBots. If it is nil, they are held when
	// the backup is of another Discord address or another bot, or the node has --hold-bots. A cluster
	// that is held stays so.
	Hold *bool
}

// RestoreResult is the answer to POST /v1/restore.
type RestoreResult struct {
	Generation   uint64    `json:"generation"`   // the new generation
	ClusterID    string    `json:"cluster_id"`   // this cluster's id, which a restore keeps
	FromCluster  string    `json:"from_cluster"` // id of the cluster that made the backup
	BackupIndex  uint64    `json:"backup_index"`
	Created      time.Time `json:"created"` // when the backup was made
	SessionsKept bool      `json:"sessions_kept"`
	// Held says why the bots are held; "" if they run.
	Held string `json:"held,omitempty"`
	// OriginAddr is where FromCluster still answers; "" if it doesn't, or if it is this cluster.
	OriginAddr string `json:"origin_addr,omitempty"`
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

// truth reads a parameter that is true or false; nil if it isn't given.
func (q *request) truth(name string) (*bool, error) {
	text := q.URL.Query().Get(name)
	if text == "" {
		return nil, nil
	}
	yes, err := strconv.ParseBool(text)
	if err != nil {
		return nil, fmt.Errorf("%w: %s=%s is neither true nor false", ErrBadRequest, name, text)
	}
	return &yes, nil
}

// restore replaces the cluster's state by the backup in the body.
func (r backupRoutes) restore(q *request) error {
	keep, err := q.truth("keep_sessions")
	if err != nil {
		return err
	}
	o := RestoreOptions{ClusterID: q.URL.Query().Get("cluster"), KeepSessions: keep != nil && *keep}
	if o.Hold, err = q.truth("hold"); err != nil {
		return err
	}
	q.unbounded()
	res, err := r.RestoreSnapshot(q.Context(), pacedBody{q}, o)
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
	if o.Hold != nil {
		q.Set("hold", strconv.FormatBool(*o.Hold))
	}
	return out, c.do(ctx, call{method: http.MethodPost, path: "/v1/restore", query: q, stream: from, size: size}, &out)
}
