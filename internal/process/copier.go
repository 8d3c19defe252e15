package process

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/diagnostics/metrics"
	"github.com/botnode/botnode/internal/storage/offsite"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/status"
)

const (
	// copyStall is how long an upload may make no progress.
	copyStall = 2 * time.Minute
	// copyGrace is how long a stopping node waits for the storage to drop an unfinished upload.
	copyGrace = 500 * time.Millisecond
)

// copier runs the upload of a node's backups, and of the workers' newest files, to --backup-s3.
type copier struct {
	*offsite.Copier
	ctx     context.Context
	cancel  context.CancelFunc // aborts an upload in flight; the next leader then copies a backup
	running sync.WaitGroup
	// uploadFiles runs until its context ends, and tell shows a failure in the status, or clears it.
	uploadFiles func(context.Context, func(error))
	tell        func(error)

	mu                  sync.Mutex // guards the results of the last attempts, and keeps the calls of tell in order
	backupErr, filesErr error
}

// openCopier makes the backup copier, and returns metrics that notify it of new backups. Only the leader makes
// backups, so only its copier is notified.
func (p *Process) openCopier() node.Metrics {
	p.meter.CopiesBackups()
	backups := p.o.Node.Backup
	c := &copier{
		uploadFiles: func(ctx context.Context, tried func(error)) { p.node.UploadFiles(ctx, tried) },
		tell:        func(err error) { p.node.Tell("", status.CopyProblem(p.o.Node.ID, p.o.Offsite.String(), err)) },
	}
	c.Copier = offsite.New(offsite.Options{
		Target: *p.o.Offsite, Dir: backups.Dir, Keep: backups.Keep, Daily: backups.Daily,
		Retry: min(time.Minute, backups.Every), Stall: copyStall, Log: p.o.Node.LoggerWithID(),
		Cluster: func() string { return p.node.ClusterID() },
		Holds:   func(ctx context.Context, name string) { p.node.NoteBackupInS3(ctx, name) },
		Copied:  func() { p.meter.BackupCopied(nil) },
		SaveFresh: func(ctx context.Context) error {
			_, err := p.node.Admin().Archive.KeepBackup(ctx, api.OccasionScheduled)
			return err
		},
		Tried: func(err error) {
			if err != nil {
				p.meter.BackupCopied(err)
			}
			c.noteResult(&c.backupErr, err)
		},
	})
	c.ctx, c.cancel = context.WithCancel(context.Background())
	p.cleanups.Add("backup copier", c.stop)
	p.copier = c
	return backupMetrics{p.meter, c.Copier}
}

func (c *copier) start() {
	c.running.Go(func() { pause.Abandon(c.ctx, copyGrace, c.Run) })
	files := func(ctx context.Context) { c.uploadFiles(ctx, func(err error) { c.noteResult(&c.filesErr, err) }) }
	c.running.Go(func() { pause.Abandon(c.ctx, copyGrace, files) })
}

// noteResult sets c.backupErr or c.filesErr. The status has one problem for both.
func (c *copier) noteResult(last *error, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	*last = err
	c.tell(cmp.Or(c.backupErr, c.filesErr))
}

func (c *copier) stop() error {
	c.cancel()
	c.running.Wait()
	return nil
}

// backupMetrics also wakes the copier after each successful backup.
type backupMetrics struct {
	*metrics.Meter
	copier *offsite.Copier
}

// Backup implements node.Metrics.
func (m backupMetrics) Backup(last time.Time, bytes int64, err error) {
	m.Meter.Backup(last, bytes, err)
	if err == nil {
		m.copier.Wake()
	}
}
