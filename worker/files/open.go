package files

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/botnode/botnode/internal/durable"
	"github.com/botnode/botnode/worker"
)

// open gives the disk the cluster's files or later ones, for a first run.
func (f *folder) open(ctx context.Context, r *run) error {
	err := errConflict
	for errors.Is(err, errConflict) && ctx.Err() == nil {
		err = f.takeClaim(ctx, r.dir)
	}
	if err != nil {
		return err
	}
	f.claim.since = f.claim.files.Rev
	f.claim.generation = f.marker.Lineage.Generation
	if err := f.makeRoots(); err != nil {
		return err
	}
	if err := f.detachMovedJournals(f.roots...); err != nil {
		return err
	}
	f.watcher.markAll()
	return f.enterPlace(r.dir)
}

// takeClaim also renews a claim that the folder has. That fences a cut of an earlier process that is still on its way.
func (f *folder) takeClaim(ctx context.Context, dir string) error {
	old, err := f.loadMarker()
	if err != nil {
		return err
	}
	f.marker = marker{Claim: old.Claim, Paths: f.o.Paths.Names(), Node: f.o.Cluster.Self().ID, Boot: worker.BootID()}
	f.claim.files, f.marker.Lineage = f.claim.applied()
	stale, err := f.staleRoots(old, dir)
	if err != nil {
		return err
	}
	if len(stale) > 0 {
		if err := durable.Remove(f.home, markerName); err != nil {
			return err
		}
		if err := f.writeOut(ctx, stale, old); err != nil {
			return err
		}
	}
	if !f.isAhead(old, &f.claim.files) {
		f.marker.Claim = randomID()
	} else if err := f.stayAhead(old); err != nil {
		return err
	}
	f.claim.id = f.marker.Claim
	return f.claim.record(ctx, f.claim.files.Unreplicated)
}

// stayAhead ends the marker's clean state before the revision rises, which would make the folder look old.
func (f *folder) stayAhead(old marker) error {
	if old.Rev == 0 {
		if err := f.repair(true); err != nil {
			return err
		}
	}
	return f.saveMarker()
}

// staleRoots returns the roots for which the cluster's files count.
func (f *folder) staleRoots(old marker, dir string) (stale []*root, err error) {
	unlinked, err := f.collect(old, dir)
	if err != nil {
		return nil, err
	}
	files := &f.claim.files
	ahead := f.isAhead(old, files)
	for _, r := range f.roots {
		lost := !ahead || r.hasFilesIn(files.Set) && !hasFiles(r.at)
		switch {
		case lost && files.Unreplicated != "":
			return nil, fmt.Errorf("the newest files weren't replicated, and %s may not have them; "+
				"`botnode files accept-loss` goes on with the last replicated ones, "+
				"and `botnode files forget` with those on this disk", r.at)
		case files.Unreplicated != "":
		case lost, slices.Contains(unlinked, r), !slices.Contains(old.Paths, r.path):
			stale = append(stale, r)
		}
	}
	return stale, nil
}
