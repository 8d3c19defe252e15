package backup

import (
	"context"
	"sync"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/storage/backupfile"
)

// Bounds of the search for a backup's cluster. Machines that are gone often don't refuse a connection.
const (
	originTimeout = 2 * time.Second
	originAddrs   = 16
)

// OriginOf returns the cluster that saved a backup.
func OriginOf(h backupfile.Header) api.Origin {
	return api.Origin{Cluster: h.Cluster, Addrs: h.Addrs, TLS: h.TLS}
}

// FindOrigin implements admin.Origins. It returns an address at which the cluster that saved a backup still answers, or
// "" if it doesn't, or is this cluster.
func (k *Keeper) FindOrigin(ctx context.Context, o api.Origin) (addr string) {
	if o.Cluster == "" || o.Cluster == k.o.ClusterID() {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, originTimeout)
	defer cancel()
	var wg sync.WaitGroup
	var first sync.Once
	for _, at := range o.Addrs[:min(len(o.Addrs), originAddrs)] {
		wg.Go(func() {
			if id, err := k.o.Node.ClusterAt(ctx, at, o.TLS); err == nil && id == o.Cluster {
				first.Do(func() { addr = at })
				cancel()
			}
		})
	}
	wg.Wait()
	return addr
}
