package offsite

import (
	"context"
	"io"
	"maps"
	"path"
	"slices"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/botnode/botnode/internal/storage/backupfile"
)

// Bucket has the backups and the patches that nodes copy to a Target.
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

// Open returns the Bucket at t, with this process's credentials as they are now.
func (t *Target) Open(ctx context.Context) (*Bucket, error) {
	client, err := t.client(ctx)
	return &Bucket{target: *t, client: client}, err
}

// Sizes returns the sizes of the files that seem to be backups of a cluster, by name.
func (b *Bucket) Sizes(ctx context.Context, cluster string) (map[string]int64, error) {
	return b.sizes(ctx, "botnode-"+cluster+"-")
}

// AllSizes is Sizes for all clusters.
func (b *Bucket) AllSizes(ctx context.Context) (map[string]int64, error) {
	return b.sizes(ctx, "botnode-")
}

func (b *Bucket) sizes(ctx context.Context, prefix string) (map[string]int64, error) {
	sizes := map[string]int64{}
	opts := minio.ListObjectsOptions{Prefix: b.target.key(prefix)}
	for o := range b.client.ListObjects(ctx, b.target.Bucket, opts) {
		if o.Err != nil {
			return nil, o.Err
		}
		sizes[path.Base(o.Key)] = o.Size
	}
	return sizes, ctx.Err() // a list that is cancelled may just end
}

// Names returns the names of the files that seem to be backups of a cluster.
func (b *Bucket) Names(ctx context.Context, cluster string) ([]string, error) {
	sizes, err := b.Sizes(ctx, cluster)
	return slices.Sorted(maps.Keys(sizes)), err
}

// Open returns a reader of a backup. If there is no such backup, the first Read fails.
func (b *Bucket) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	return b.client.GetObject(ctx, b.target.Bucket, b.target.key(name), minio.GetObjectOptions{})
}

// Download writes a backup to w.
func (b *Bucket) Download(ctx context.Context, name string, w io.Writer) error {
	object, err := b.Open(ctx, name)
	if err != nil {
		return err
	}
	defer func() { _ = object.Close() }() // it was only read
	_, err = io.Copy(w, object)
	return err
}

// NewestFirst returns those of the names that are of a cluster's backups, the newest first.
func NewestFirst(cluster string, names []string) (sorted []string) {
	for _, b := range backupfile.NamesOf(cluster).NewestFirst(names) {
		sorted = append(sorted, b.Name)
	}
	return sorted
}
