package cli

import (
	"context"
	"time"

	"github.com/spf13/pflag"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/internal/offsite"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/backup"
)

// offsiteTarget reads --backup-s3; nil without it.
func offsiteTarget(fs *pflag.FlagSet, backups backup.Schedule) (*offsite.Target, error) {
	where := text(fs, "backup-s3")
	if where == "" {
		return nil, nil
	}
	t, err := offsite.ParseTarget(where)
	if err != nil {
		return nil, usagef("--backup-s3: %w", err)
	}
	if backups.Dir == "" {
		return nil, usagef("--backup-s3 copies what is in --backup-dir: give that, too")
	}
	return &t, nil
}

// copies uploads a node's backups to --backup-s3. A nil value does nothing.
type copies struct {
	copier *offsite.Copier
	cancel context.CancelFunc
	done   chan struct{} // closed when the copier has ended
}

// openCopies returns the node's backup copier and the metrics that notify it of new backups. Only
// the leader makes backups, so only its copier is notified.
func openCopies(c *startConfig, r *running, meter *admin.Meter) (*copies, node.Metrics) {
	if c.offsite == nil {
		return nil, meter
	}
	meter.CopiesBackups()
	copier := offsite.New(offsite.Options{
		Target: *c.offsite, Dir: c.node.Backup.Dir, Cluster: func() string { return r.node.ClusterID() }, Keep: c.node.Backup.Keep,
		Retry: min(time.Minute, c.node.Backup.Every), Copied: meter.BackupCopied, Log: r.log,
	})
	return &copies{copier: copier}, backupMetrics{meter, copier}
}

// start begins to copy.
func (c *copies) start() {
	if c == nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	c.cancel, c.done = cancel, make(chan struct{})
	go func() {
		defer close(c.done)
		c.copier.Run(ctx)
	}()
}

// stop ends copying. An upload in flight is aborted, and the next leader copies that backup.
func (c *copies) stop() {
	if c != nil && c.cancel != nil {
		c.cancel()
		<-c.done
	}
}

// backupMetrics also wakes the copier after each successful backup.
type backupMetrics struct {
	*admin.Meter
	copier *offsite.Copier
}

// Backup implements node.Metrics.
func (m backupMetrics) Backup(last time.Time, bytes int64, err error) {
	m.Meter.Backup(last, bytes, err)
	if err == nil {
		m.copier.Wake()
	}
}
