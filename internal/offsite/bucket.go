package offsite

import (
	"context"
	"io"
	"path"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/botnode/botnode/internal/backupfile"
)

// Bucket reads the backups that nodes have copied to a Target.
type Bucket struct {
	target Target
	client *minio.Client
}

// OpenBucket returns the Bucket at a URL, as ParseTarget reads it. region may be "". It makes no request.
func OpenBucket(url, keyID, secret, region string) (*Bucket, error) {
	target, err := ParseTarget(url)
	if err != nil {
		return nil, err
	}
	client, err := target.clientWith(credentials.NewStaticV4(keyID, secret, ""), region)
	return &Bucket{target: target, client: client}, err
}

// Names returns the names of the files that seem to be backups of a cluster.
func (b *Bucket) Names(ctx context.Context, cluster string) (names []string, err error) {
	opts := minio.ListObjectsOptions{Prefix: b.target.key("botnode-" + cluster + "-")}
	for o := range b.client.ListObjects(ctx, b.target.Bucket, opts) {
		if o.Err != nil {
			return nil, o.Err
		}
		names = append(names, path.Base(o.Key))
	}
	return names, ctx.Err() // a list that is cancelled may just end
}

// Download writes a backup to w.
func (b *Bucket) Download(ctx context.Context, name string, w io.Writer) error {
	object, err := b.client.GetObject(ctx, b.target.Bucket, b.target.key(name), minio.GetObjectOptions{})
	if err != nil {
		return err
	}
	defer func() { _ = object.Close() }() // it was only read
	_, err = io.Copy(w, object)
	return err
}

// NewestFirst returns those of the names that are of a cluster's backups, the newest first.
func NewestFirst(cluster string, names []string) (sorted []string) {
	for _, b := range newest(backupfile.NamesOf(cluster), names) {
		sorted = append(sorted, b.name)
	}
	return sorted
}
