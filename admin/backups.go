package admin

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/internal/wire"
	"github.com/botnode/botnode/internal/operator/errs"
)

// Backups writes and restores backups of the cluster's state.
type Backups interface {
	// SaveSnapshot writes a backup of the applied state.
	SaveSnapshot(ctx context.Context, w io.Writer) error
	// RestoreSnapshot replaces the state of the whole cluster by that of a backup,
	// in a new generation. Nothing changes before all of the backup was verified.
	RestoreSnapshot(ctx context.Context, from io.Reader, o api.RestoreOptions) (api.RestoreResult, error)
}

// Archive is what one node does for the backups that an owner keeps.
type Archive interface {
	// WriteBackup is Backups.SaveSnapshot with an occasion.
	WriteBackup(w io.Writer, occasion string) error
	// KeepBackup saves a backup in the node's --backup-dir.
	KeepBackup(ctx context.Context, occasion string) (api.Backup, error)
	// NoteDownload records that another computer has the backup with this file name.
	NoteDownload(ctx context.Context, name string) error
	// OlderBackupKeys returns the keys of the backups from before the last rotations.
	OlderBackupKeys() []string
}

// Catalog finds the cluster's backups on all nodes and in S3.
type Catalog interface {
	// ListBackups lists the backups, and the places that couldn't be asked.
	ListBackups(ctx context.Context) (api.BackupList, error)
	// CopyBackup writes the backup with this file name to w.
	CopyBackup(ctx context.Context, name string, w io.Writer) error
}

// backupRoutes write, list and restore backups.
type backupRoutes struct {
	Backups
	archive Archive
	catalog Catalog
	secrets Secrets
}

// askedOccasions are the occasions that a client may name.
var askedOccasions = []string{
	api.OccasionManual, api.OccasionSetup, api.OccasionDeploy, api.OccasionRollback, api.OccasionVariables,
	api.OccasionSettings, api.OccasionFiles, api.OccasionBeforeRestore, api.OccasionRestore,
}

func checkOccasion(occasion string) error {
	if slices.Contains(askedOccasions, occasion) {
		return nil
	}
	return fmt.Errorf("%w: invalid occasion %q: must be one of %s",
		errs.ErrBadRequest, occasion, strings.Join(askedOccasions, ", "))
}

// save writes a backup.
func (r backupRoutes) save(q *request) error {
	q.syncBriefly() // a follower may lack the last acknowledged write. Without a leader it still saves what it has
	w := snapshotWriter{q}
	occasion := q.URL.Query().Get("occasion")
	if occasion == "" {
		return r.SaveSnapshot(q.Context(), w)
	}
	if err := checkOccasion(occasion); err != nil {
		return err
	}
	return r.archive.WriteBackup(w, occasion)
}

func (r backupRoutes) keep(q *request) error {
	occasion := cmp.Or(q.URL.Query().Get("occasion"), api.OccasionManual)
	if err := checkOccasion(occasion); err != nil {
		return err
	}
	q.syncBriefly()
	q.clearDeadlines()
	saved, err := r.archive.KeepBackup(q.Context(), occasion)
	q.extendDeadline()
	if err != nil {
		return err
	}
	return q.json(saved)
}

func (r backupRoutes) noteDownload(q *request) error {
	q.catchUp()
	return q.done(r.archive.NoteDownload(q.Context(), q.PathValue("name")))
}

func (r backupRoutes) list(q *request) error {
	list, err := r.catalog.ListBackups(q.Context())
	if err != nil {
		return err
	}
	return q.json(list)
}

func (r backupRoutes) get(q *request) error {
	return r.catalog.CopyBackup(q.Context(), q.PathValue("name"), snapshotWriter{q})
}

func (r backupRoutes) keys(q *request) error {
	key, err := r.secrets.BackupKey()
	if err != nil {
		return err
	}
	return q.json(wire.BackupKey{Key: key, Older: r.archive.OlderBackupKeys()})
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
		name := cmp.Or(w.q.PathValue("name"), "botnode-"+time.Now().UTC().Format("20060102-150405")+".backup")
		h.Set("Content-Disposition", `attachment; filename="`+name+`"`)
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
