// Package offsite copies a cluster's newest backup from a node's folder to S3-compatible
// storage, and names the patches of the bots' files there. It changes nothing in the folder.
package offsite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/minio/minio-go/v7"
	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/storage/backupfile"
)

// Options configure a Copier.
type Options struct {
	Target Target
	// Dir holds the backups. Cluster returns the cluster whose backups are copied.
	Dir     string
	Cluster func() string
	// Keep is how many of the cluster's backups to keep in the bucket; 0 keeps all.
	Keep int
	// Daily also keeps a backup for each of the last days: see backupfile.Retention.
	Daily bool
	// Retry is how long to wait after a failure.
	Retry time.Duration
	// Stall is how long an attempt may make no progress before it fails.
	Stall time.Duration
	// Tried is called with the result of each attempt, even if the attempt finds the bucket up to date.
	Tried func(error)
	// Holds is called with the newest backup of the folder, whenever the bucket has its state. May be nil.
	Holds func(ctx context.Context, name string)
	// SaveFresh puts a new backup into Dir. It is called at most once, in place of the upload of a backup from before
	// New. Such a backup may lack hours of data, and the owner who has just turned the copies on expects today's. May
	// be nil.
	SaveFresh func(ctx context.Context) error
	// Copied is called for each backup that has been uploaded.
	Copied func()
	Log    *zap.Logger
}

// Copier copies backups.
type Copier struct {
	o    Options
	wake chan struct{} // capacity 1
	last string        // newest local backup at the last successful pass
	// staleBefore is the time before which a backup calls for Options.SaveFresh. It is zero once that was called.
	staleBefore time.Time
}

// New returns a Copier that waits for Run.
func New(o Options) *Copier {
	// The time in a backup's name has whole seconds.
	return &Copier{o: o, wake: make(chan struct{}, 1), staleBefore: time.Now().Truncate(time.Second)}
}

// Wake signals that there may be a new backup. It doesn't block.
func (c *Copier) Wake() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// Run uploads any new backup after each Wake, until ctx ends. It may take a minute longer to return, because the S3
// library asks the storage to drop an unfinished upload, and waits for the answer.
func (c *Copier) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.wake:
		}
		err := c.attempt(ctx)
		if ctx.Err() != nil {
			return
		}
		c.o.Tried(err)
		if c.last != "" && c.o.Holds != nil {
			c.o.Holds(ctx, c.last)
		}
		if err != nil {
			c.o.Log.Warn("failed to copy a backup to S3", zap.String("code", "backup_copy_failed"),
				zap.Stringer("to", &c.o.Target), zap.Error(err))
			_ = pause.For(ctx, c.o.Retry) // the loop checks ctx
			c.Wake()                      // no other Wake comes once the node has stopped leading
		}
	}
}

var errStalled = errors.New("the upload has made no progress")

// progress restarts the stall timer whenever an upload advances. The S3 library reports the bytes that it has sent by
// passing them to Read.
type progress struct {
	timer *time.Timer
	stall time.Duration
}

// Read implements io.Reader.
func (p progress) Read(sent []byte) (int, error) {
	p.timer.Reset(p.stall)
	return len(sent), nil
}

// attempt calls copy, and cancels it if it makes no progress for Options.Stall. A write to a storage that has stopped
// reading would otherwise never end.
func (c *Copier) attempt(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(c.o.Stall, func() { cancel(fmt.Errorf("%w for %v", errStalled, c.o.Stall)) })
	defer timer.Stop()
	err := c.copy(ctx, progress{timer, c.o.Stall})
	if errors.Is(err, context.Canceled) {
		return cmp.Or(context.Cause(ctx), err)
	}
	return err
}

// copy uploads the newest backup, unless the bucket has it or a newer one.
func (c *Copier) copy(ctx context.Context, sent progress) error {
	scheme := backupfile.NamesOf(c.o.Cluster())
	entries, err := os.ReadDir(c.o.Dir)
	if err != nil {
		return err
	}
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	here := scheme.NewestFirst(names)
	if len(here) == 0 || here[0].Name == c.last {
		return nil
	}
	client, err := c.o.Target.client(ctx)
	if err != nil {
		return err
	}
	there, err := c.list(ctx, client, scheme)
	if err != nil {
		return err
	}
	if len(there) == 0 || there[0].Index < here[0].Index {
		if c.replaceIfStale(ctx, here[0]) {
			return c.copy(ctx, sent)
		}
		name := here[0].Name
		o := putOptions()
		o.Progress = sent
		if _, err := client.FPutObject(ctx, c.o.Target.Bucket, c.o.Target.key(name), filepath.Join(c.o.Dir, name),
			o); err != nil {
			return err
		}
		c.o.Copied()
		c.o.Log.Info("backup copied", zap.String("file", name), zap.Stringer("to", &c.o.Target))
		there = slices.Insert(there, 0, here[0])
	}
	c.last = here[0].Name
	if err := c.prune(ctx, client, there); err != nil && ctx.Err() == nil { // the copy is safe all the same
		c.o.Log.Warn("failed to remove an old backup from S3", zap.String("code", "backup_prune_failed"),
			zap.Stringer("from", &c.o.Target), zap.Error(err))
	}
	return nil
}

// replaceIfStale reports whether a fresh backup was saved. If that fails, the stale one is better than none.
func (c *Copier) replaceIfStale(ctx context.Context, newest backupfile.File) bool {
	if c.o.SaveFresh == nil || !newest.At.Before(c.staleBefore) {
		return false
	}
	c.staleBefore = time.Time{}
	err := c.o.SaveFresh(ctx)
	if err != nil {
		c.o.Log.Warn("can't save a fresh backup, so the last one is copied to S3",
			zap.String("code", "backup_failed"), zap.Error(err))
	}
	return err == nil
}

// list returns the cluster's backups in the bucket, the newest first.
func (c *Copier) list(ctx context.Context, client *minio.Client, scheme backupfile.Names) ([]backupfile.File, error) {
	bucket := Bucket{target: c.o.Target, client: client}
	names, err := bucket.Names(ctx, c.o.Cluster())
	return scheme.NewestFirst(names), err
}

// prune removes the backups that aren't kept. It never removes a file with another kind of name.
func (c *Copier) prune(ctx context.Context, client *minio.Client, there []backupfile.File) error {
	bucket := Bucket{target: c.o.Target, client: client}
	for _, b := range (backupfile.Retention{Keep: c.o.Keep, Daily: c.o.Daily}).Surplus(there) {
		if err := bucket.Remove(ctx, b.Name); err != nil {
			return err
		}
	}
	return nil
}
