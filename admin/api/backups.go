package api

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// SaveSnapshot writes a backup of the node's applied state to w.
func (c *Client) SaveSnapshot(ctx context.Context, w io.Writer) (int64, error) {
	return c.download(ctx, call{method: http.MethodGet, path: "/v1/snapshot"}, w)
}

// The occasions on which a backup is saved.
const (
	OccasionScheduled     = "scheduled"
	OccasionManual        = "manual"
	OccasionSetup         = "setup"
	OccasionDeploy        = "deploy"
	OccasionRollback      = "rollback"
	OccasionVariables     = "variables" // after a change of the worker's variables
	OccasionSettings      = "settings"  // after a change of the bot's settings
	OccasionFiles         = "files"     // after a change of the worker's files
	OccasionBeforeRestore = "before_restore"
	OccasionRestore       = "restore" // after a restore
)

// SaveSnapshotFor is SaveSnapshot for another occasion than OccasionManual.
func (c *Client) SaveSnapshotFor(ctx context.Context, occasion string, w io.Writer) (int64, error) {
	q := url.Values{"occasion": {occasion}}
	return c.download(ctx, call{method: http.MethodGet, path: "/v1/snapshot", query: q}, w)
}

// Backup is a backup that has been saved.
type Backup struct {
	Name      string `json:"name"` // its file name
	CreatedMS int64  `json:"created_ms"`
	SizeBytes int64  `json:"size_bytes"`
	Index     uint64 `json:"index"`              // the log index of its state
	Occasion  string `json:"occasion,omitempty"` // "" if it isn't known
	// Places are all places that have the backup: "node ID", or "S3".
	Places []string `json:"places"`
	// StaleFiles means that a worker's files in it are older than the backup, since their replication had stopped.
	StaleFiles bool `json:"stale_files,omitempty"`
}

// UnlistedPlace is a place whose backups are missing from a list.
type UnlistedPlace struct {
	Place string `json:"place"`
	Why   string `json:"why"`
}

// BackupList is the answer to GET /v1/backups.
type BackupList struct {
	ClusterID string          `json:"cluster_id"`
	Backups   []Backup        `json:"backups"` // the newest first
	Unlisted  []UnlistedPlace `json:"unlisted"`
}

// Backups lists the cluster's backups in all nodes' --backup-dir, and in S3.
func (c *Client) Backups(ctx context.Context) (out BackupList, err error) {
	return out, c.get(ctx, "/backups", nil, &out)
}

// GetBackup writes one of the backups that Backups lists to w.
func (c *Client) GetBackup(ctx context.Context, name string, w io.Writer) (int64, error) {
	return c.download(ctx, call{method: http.MethodGet, path: "/v1/backups/" + url.PathEscape(name)}, w)
}

// KeepBackup has the node save a backup in its --backup-dir.
func (c *Client) KeepBackup(ctx context.Context, occasion string) (out Backup, err error) {
	q := url.Values{"occasion": {occasion}}
	return out, c.do(ctx, call{method: http.MethodPost, path: "/v1/backups", query: q}, &out)
}

// NoteDownload tells the cluster that a computer which isn't one of its machines has the backup with this file name.
func (c *Client) NoteDownload(ctx context.Context, name string) error {
	return c.command(ctx, http.MethodPost, "/backups/"+url.PathEscape(name)+"/downloaded", nil)
}

// BackupStatus says when the cluster's newest backups were saved, in Unix milliseconds. 0 stands for none.
type BackupStatus struct {
	NewestMS int64 `json:"newest_ms"`
	// OffMachinesMS is of the newest backup that was copied to S3 or downloaded to a computer. OffMachinesPlace is "s3"
	// or "computer" then. The cluster doesn't know whether that copy still exists.
	OffMachinesMS    int64  `json:"off_machines_ms"`
	OffMachinesPlace string `json:"off_machines_place,omitempty"`
	// Unrecorded is never set since version 0.6.
	Unrecorded bool `json:"unrecorded,omitempty"`
}

// Erasure is the last `botnode forget`. A backup from before it still has the data that was erased.
type Erasure struct {
	AtMS int64 `json:"at_ms"` // Unix milliseconds; 0 if it was before rules version 10
}

// RestoreOptions say how a backup is restored.
type RestoreOptions struct {
	// ClusterID, if set, must be the id of the cluster that is restored into.
	ClusterID string
	// KeepSessions makes the shards resume the sessions in the backup.
	KeepSessions bool
	// Hold says whether the restored bots are put on hold, so that they don't run until ReleaseBots is called. If Hold
	// is nil, the bots are put on hold when the backup was made with another Discord address or another bot, or when
	// the node has --hold-bots. A cluster that is already on hold stays on hold.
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

// RestoreSnapshot uploads a backup of size bytes, which replaces the state of the whole cluster.
func (c *Client) RestoreSnapshot(
	ctx context.Context, from io.Reader, size int64, o RestoreOptions,
) (out RestoreResult, err error) {
	q := url.Values{"keep_sessions": {strconv.FormatBool(o.KeepSessions)}}
	if o.ClusterID != "" {
		q.Set("cluster", o.ClusterID)
	}
	if o.Hold != nil {
		q.Set("hold", strconv.FormatBool(*o.Hold))
	}
	return out, c.do(ctx, call{method: http.MethodPost, path: "/v1/restore", query: q, stream: from, size: size}, &out)
}

// Origin is the cluster that saved a backup, as the backup's header names it. It is the body of
// POST /v1/restore/origin.
type Origin struct {
	Cluster string   `json:"cluster"`
	Addrs   []string `json:"addrs"` // the cluster addresses of its nodes
	TLS     bool     `json:"tls"`   // its nodes use TLS
}

// OriginFound is the answer to POST /v1/restore/origin.
type OriginFound struct {
	// Addr is where a node of that cluster answers; "" if none does, or if it is this cluster.
	Addr string `json:"addr"`
}

// FindOrigin asks whether the cluster that saved a backup still answers. It changes nothing.
func (c *Client) FindOrigin(ctx context.Context, o Origin) (out OriginFound, err error) {
	return out, c.post(ctx, "/restore/origin", o, &out)
}
