// Package offsite copies a cluster's newest backup from a node's folder to S3-compatible
// storage. It makes no backups, and changes nothing in the folder.
package offsite

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/minio/minio-go/v7"
	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/backupfile"
)

// Options configure a Copier.
type Options struct {
	Target Target
	// Dir holds the backups. Cluster returns the cluster whose backups are copied.
	Dir     string
	Cluster func() string
	// Keep is how many of the cluster's backups to keep in the bucket; 0 keeps all.
	Keep int
	// Retry is how long to wait after a failure.
	Retry time.Duration
	// Copied is called with the result of each copy.
	Copied func(error)
	Log    *zap.Logger
}

// Copier copies backups.
type Copier struct {
	o    Options
	wake chan struct{} // capacity 1
	last string        // newest local backup at the last successful pass
}

// New returns a Copier that waits for Run.
func New(o Options) *Copier { return &Copier{o: o, wake: make(chan struct{}, 1)} }

// Wake signals that there may be a new backup. It doesn't block.
func (c *Copier) Wake() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// Run copies what is new after each Wake, until ctx ends.
func (c *Copier) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.wake:
		}
		name, err := c.copy(ctx)
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			c.o.Copied(err)
			c.o.Log.Warn("a backup could not be copied", zap.String("code", "backup_copy_failed"), zap.Stringer("to", &c.o.Target), zap.Error(err))
			select {
			case <-ctx.Done():
			case <-time.After(c.o.Retry):
			}
		case name != "":
			c.o.Copied(nil)
			c.o.Log.Info("backup copied", zap.String("file", name), zap.Stringer("to", &c.o.Target))
		}
	}
}

// copy uploads the newest backup and returns its name, or "" if the bucket is up to date.
func (c *Copier) copy(ctx context.Context) (string, error) {
	scheme := backupfile.NamesOf(c.o.Cluster())
	entries, err := os.ReadDir(c.o.Dir)
	if err != nil {
		return "", err
	}
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	here := newest(scheme, names)
	if len(here) == 0 || here[0].name == c.last {
		return "", nil
	}
	client, err := c.o.Target.client() // a new one reads the credentials again
	if err != nil {
		return "", err
	}
	there, err := c.list(ctx, client, scheme)
	if err != nil {
		return "", err
	}
	copied := ""
	if len(there) == 0 || there[0].index < here[0].index {
		copied = here[0].name
		_, err := client.FPutObject(ctx, c.o.Target.Bucket, c.o.Target.key(copied), filepath.Join(c.o.Dir, copied),
			minio.PutObjectOptions{ContentType: "application/octet-stream"})
		if err != nil {
			return "", err
		}
		there = slices.Insert(there, 0, here[0])
	}
	if err := c.prune(ctx, client, there); err != nil {
		return "", err
	}
	c.last = here[0].name
	return copied, nil
}

// list returns the cluster's backups in the bucket, the newest first.
func (c *Copier) list(ctx context.Context, client *minio.Client, scheme backupfile.Names) ([]backup, error) {
	var names []string
	for o := range client.ListObjects(ctx, c.o.Target.Bucket, minio.ListObjectsOptions{Prefix: c.o.Target.key("botnode-" + c.o.Cluster() + "-")}) {
		if o.Err != nil {
			return nil, o.Err
		}
		names = append(names, path.Base(o.Key))
	}
	return newest(scheme, names), nil
}

// prune removes all but the newest Keep backups. It never removes a file with another kind of name.
func (c *Copier) prune(ctx context.Context, client *minio.Client, there []backup) error {
	if c.o.Keep <= 0 || len(there) <= c.o.Keep {
		return nil
	}
	for _, b := range there[c.o.Keep:] {
		if err := client.RemoveObject(ctx, c.o.Target.Bucket, c.o.Target.key(b.name), minio.RemoveObjectOptions{}); err != nil {
			return fmt.Errorf("remove %s: %w", b.name, err)
		}
	}
	return nil
}

// backup is a backup's file name and the index in that name.
type backup struct {
	name  string
	index uint64
}

// newest returns the backups among names, newest first. It sorts by index, which never decreases.
func newest(scheme backupfile.Names, names []string) (out []backup) {
	for _, name := range names {
		if index, _, ok := scheme.Parse(name); ok {
			out = append(out, backup{name, index})
		}
	}
	slices.SortFunc(out, func(x, y backup) int { return cmp.Or(cmp.Compare(y.index, x.index), cmp.Compare(y.name, x.name)) })
	return out
}
