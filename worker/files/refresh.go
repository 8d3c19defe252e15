package files

import (
	"context"
	"io/fs"
	"slices"

	"github.com/botnode/botnode/internal/storage/durable"
)

// A folder in which the worker has run keeps its files, also when an operator replaces some of them later. A leaked key
// would stay there until the worker returns, which may be never.

// NeedsRefresh reports whether this node has files that an operator has replaced since the worker ran here.
func (k *Keeper) NeedsRefresh(ctx context.Context) bool {
	_, _, isOutdated := k.outdatedMarker()
	return isOutdated && k.o.Cluster.Sync(ctx) == nil
}

// Refresh follows NeedsRefresh, and writes out the cluster's files as a start would. It does nothing while the worker
// runs on this node.
func (k *Keeper) Refresh(ctx context.Context) error {
	select {
	case k.opening <- struct{}{}:
		defer func() { <-k.opening }()
	default:
		return nil
	}
	old, home, isOutdated := k.outdatedMarker()
	if !isOutdated || k.isInUse() {
		return nil
	}
	files, lineage := (&claim{o: &k.o}).applied()
	f, err := k.newFolder(home, files.InForce)
	if err != nil {
		return err
	}
	defer f.unlock()
	defer f.watcher.close()
	f.claim.files = files
	f.marker = marker{Paths: old.Paths, Node: old.Node, Lineage: lineage} // without a claim
	roots := slices.DeleteFunc(slices.Clone(f.roots), func(r *root) bool {
		return !slices.Contains(old.Paths, r.path) || mayBeShared(home, r.at)
	})
	if _, err := f.collect(old); err != nil {
		return err
	}
	if err := durable.Remove(home, markerName); err != nil {
		return err
	}
	if err := f.writeOut(ctx, roots, old); err != nil {
		return err
	}
	return f.saveMarker()
}

// mayBeShared reports whether a location leads out of the home's disk, so that the running worker may be using it.
func mayBeShared(home, at string) bool {
	return resolve(at) != at || nil != walk(at, at, func(below string, info fs.FileInfo) error {
		if info.Mode().Type() != fs.ModeSymlink && !isOnSameMount(home, below) {
			return fs.SkipAll
		}
		return nil
	})
}

func (k *Keeper) isInUse() bool {
	k.idleLock <- struct{}{}
	defer func() { <-k.idleLock }()
	f := k.current.Load()
	if f == nil {
		return len(k.idle) > 0
	}
	select {
	case <-f.ended:
		return false
	default:
		return true
	}
}

// outdatedMarker returns the home's marker, and whether that is from before a put or a restore, after which another
// node has gone on.
func (k *Keeper) outdatedMarker() (old marker, home string, isOutdated bool) {
	home, _ = k.home() // the worker's start reports these errors
	old, _ = (&folder{home: home}).loadMarker()
	files, lineage := (&claim{o: &k.o}).applied()
	self := k.o.Cluster.Self().ID
	isOwn := old.Node == self && old.Home == home && old.Lineage.Cluster == lineage.Cluster
	isElsewhere := files.Claim != 0 && files.Claim != old.Claim && files.Node != self
	isComplete := files.Unreplicated == "" && !files.Restored && files.Put.Len() == 0 && !files.PathsWait()
	return old, home, isOwn && isElsewhere && isComplete && len(files.InForce) > 0 && old.Lineage != lineage
}
