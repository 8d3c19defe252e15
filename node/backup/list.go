package backup

import (
	"cmp"
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/storage/offsite"
)

// The places of a backup. PlaceNode is followed by the node's id.
const (
	PlaceS3   = "S3"
	PlaceNode = "node "
)

// headersAtOnce bounds the headers that are read from a bucket at the same time.
const headersAtOnce = 8

// ListDir describes the backups in a folder: those of a cluster, or with "" those of all clusters.
func ListDir(dir, cluster, place string) (list []api.Backup, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		b, ok := describe(e.Name(), cmp.Or(cluster, backupfile.ClusterOf(e.Name())), place)
		info, gone := e.Info()
		if !ok || gone != nil || !info.Mode().IsRegular() {
			continue
		}
		b.SizeBytes = info.Size()
		if f, err := os.Open(filepath.Join(dir, b.Name)); err == nil { //nolint:gosec // a name of the scheme
			addHeader(&b, f)
		}
		list = append(list, b)
	}
	return list, err
}

// ListBucket describes a cluster's backups in a bucket. To save requests, it reads the headers only of those that
// aren't among known, so Merge the two lists.
func ListBucket(ctx context.Context, bucket *offsite.Bucket, cluster string, known []api.Backup) ([]api.Backup, error) {
	sizes, err := bucket.Sizes(ctx, cluster)
	if err != nil {
		return nil, err
	}
	var list []api.Backup
	for name, size := range sizes {
		if b, ok := describe(name, cluster, PlaceS3); ok {
			b.SizeBytes = size
			list = append(list, b)
		}
	}
	var reading sync.WaitGroup
	slots := make(chan struct{}, headersAtOnce)
	for i := range list {
		if Find(known, list[i].Name) != nil {
			continue
		}
		reading.Go(func() {
			slots <- struct{}{}
			if object, err := bucket.Open(ctx, list[i].Name); err == nil {
				addHeader(&list[i], object)
			}
			<-slots
		})
	}
	reading.Wait()
	return list, nil
}

// describe returns what a file's name says of it. ok is false unless that is the name of a backup of the cluster.
func describe(name, cluster, place string) (b api.Backup, ok bool) {
	index, at, ok := backupfile.NamesOf(cluster).Parse(name)
	return api.Backup{Name: name, CreatedMS: at.UnixMilli(), Index: index, Places: []string{place}}, ok
}

// addHeader adds what only a backup's header says, and closes the file. A file that can't be read stays in its list,
// and whoever fetches it is told what is wrong with it.
func addHeader(b *api.Backup, file io.ReadCloser) {
	defer func() { _ = file.Close() }() // it was only read
	if r, err := backupfile.NewReader(file, nil); err == nil {
		b.CreatedMS = r.Header.Created.UnixMilli()
		b.Occasion = r.Header.Occasion
		b.StaleFiles = r.Header.StaleFiles
	}
}

// Find returns the backup of a list that has this file name, or nil.
func Find(list []api.Backup, name string) *api.Backup {
	if i := slices.IndexFunc(list, func(b api.Backup) bool { return b.Name == name }); i >= 0 {
		return &list[i]
	}
	return nil
}

// Merge returns one entry for each backup of some lists, with all of its places. The highest log index comes first.
func Merge(lists ...[]api.Backup) []api.Backup {
	all := []api.Backup{}
	for _, b := range slices.Concat(lists...) {
		if same := Find(all, b.Name); same != nil {
			same.Places = slices.Concat(same.Places, b.Places)
		} else {
			all = append(all, b)
		}
	}
	slices.SortFunc(all, func(x, y api.Backup) int {
		return cmp.Or(cmp.Compare(y.Index, x.Index), cmp.Compare(y.Name, x.Name))
	})
	return all
}
