package cli

import (
	"context"
	"time"

	"github.com/spf13/pflag"
	"go.uber.org/zap"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/internal/offsite"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/backup"
	"github.com/botnode/botnode/node/status"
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

// findCredentials checks that there are credentials for --backup-s3. A program or a service isn't asked
// yet: it may fail for a while, and that must not keep the bot down.
func (c *startConfig) findCredentials() (err error) {
	if c.offsite == nil {
		return nil
	}
	if c.credentials, err = offsite.FindSource(); err != nil {
		return usagef("--backup-s3: %w", err)
	}
	if c.credentials.External {
		return nil
	}
	keys, err := c.credentials.Read(context.Background())
	if err != nil {
		return usagef("--backup-s3: %w", err)
	}
	c.self.secrets = append(c.self.secrets, keys.SecretAccessKey, keys.SessionToken)
	return nil
}

const (
	// copyStall is how long a copy may make no progress.
	copyStall = 2 * time.Minute
	// copyGrace is how long a stopping node waits for the storage to drop an unfinished upload.
	copyGrace = 500 * time.Millisecond
)

// copies uploads a node's backups to --backup-s3. A nil value does nothing.
type copies struct {
	copier *offsite.Copier
	cancel context.CancelFunc
	done   chan struct{} // closed when the copier has ended, or was abandoned
}

// openCopies returns the node's backup copier and the metrics that notify it of new backups. Only
// the leader makes backups, so only its copier is notified.
func openCopies(c *startConfig, r *running, meter *admin.Meter) (*copies, node.Metrics) {
	if c.offsite == nil {
		return nil, meter
	}
	meter.CopiesBackups()
	r.log.Info("backups are copied", zap.Stringer("to", c.offsite), zap.String("credentials", c.credentials.Name))
	copier := offsite.New(offsite.Options{
		Target: *c.offsite, Dir: c.node.Backup.Dir, Cluster: func() string { return r.node.ClusterID() }, Keep: c.node.Backup.Keep,
		Retry: min(time.Minute, c.node.Backup.Every), Stall: copyStall, Log: r.log,
		Copied: func() { meter.BackupCopied(nil) },
		Tried: func(err error) {
			if err != nil {
				meter.BackupCopied(err)
			}
			r.node.Tell("", status.CopyProblem(c.node.ID, c.offsite.String(), err))
		},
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
		pause.Abandon(ctx, copyGrace, c.copier.Run)
	}()
}

// stop ends copying, and returns a function that waits for that. An upload in flight is aborted, and the
// next leader copies a backup.
func (c *copies) stop() (wait func()) {
	if c == nil || c.cancel == nil {
		return func() {}
	}
	c.cancel()
	return func() { <-c.done }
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
