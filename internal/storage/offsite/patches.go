package offsite

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"

	"github.com/minio/minio-go/v7"
)

// Patch is an object that turns a bot's files as of one index of the log into those of a later index. A patch from 0
// has all of the files. Whichever node uploads a patch, its name decides the files that it yields.
type Patch struct {
	Cluster, Bot string
	From, To     uint64
}

// Name returns the object's name.
func (p Patch) Name() string {
	return fmt.Sprintf("%s%s-%d-%d.patch", patchPrefix(p.Cluster), p.Bot, p.From, p.To)
}

func patchPrefix(cluster string) string { return "files-" + cluster + "." }

// Patches lists a cluster's patches.
func (b *Bucket) Patches(ctx context.Context, cluster string) (all []Patch, err error) {
	sizes, err := b.sizes(ctx, patchPrefix(cluster))
	scheme := regexp.MustCompile(`^` + regexp.QuoteMeta(patchPrefix(cluster)) + `(.+)-(\d+)-(\d+)\.patch$`)
	for name := range sizes {
		m := scheme.FindStringSubmatch(name)
		if m == nil {
			continue
		}
		from, badFrom := strconv.ParseUint(m[2], 10, 64)
		to, badTo := strconv.ParseUint(m[3], 10, 64)
		if badFrom == nil && badTo == nil && from < to {
			all = append(all, Patch{Cluster: cluster, Bot: m[1], From: from, To: to})
		}
	}
	return all, err
}

// Chain returns the patches that lead from nothing to the newest of a bot's files that can be reached, in that order.
func Chain(all []Patch, bot string) (chain []Patch) {
	leadsTo := map[uint64]Patch{}
	var newest uint64
	// Among the patches to one index, the last one wins, which skips the most.
	byIndexes := func(x, y Patch) int { return cmp.Or(cmp.Compare(x.To, y.To), cmp.Compare(y.From, x.From)) }
	for _, p := range slices.SortedFunc(slices.Values(all), byIndexes) {
		if _, isReached := leadsTo[p.From]; p.Bot == bot && (p.From == 0 || isReached) {
			leadsTo[p.To] = p
			newest = p.To
		}
	}
	for index := newest; index != 0; index = leadsTo[index].From {
		chain = append(chain, leadsTo[index])
	}
	slices.Reverse(chain)
	return chain
}

// Upload stores an object.
func (b *Bucket) Upload(ctx context.Context, name string, from io.Reader, size int64) error {
	_, err := b.client.PutObject(ctx, b.target.Bucket, b.target.key(name), from, size, putOptions())
	return err
}

// putOptions has a checksum sent, without which a bucket with Object Lock refuses an upload. MD5 is the checksum that
// every storage supports.
func putOptions() minio.PutObjectOptions {
	return minio.PutObjectOptions{ContentType: "application/octet-stream", SendContentMd5: true}
}

// Remove removes an object.
func (b *Bucket) Remove(ctx context.Context, name string) error {
	if err := b.client.RemoveObject(ctx, b.target.Bucket, b.target.key(name), minio.RemoveObjectOptions{}); err != nil {
		return fmt.Errorf("remove %s: %w", name, err)
	}
	return nil
}
