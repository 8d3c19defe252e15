package files

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/botnode/botnode/internal/durable"
	"github.com/botnode/botnode/worker"
)

// open prepares the folder for the first copy of the worker's program. It makes sure that the disk has the cluster's
// files or later ones, and takes the claim, which is the exclusive right to commit them.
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

// takeClaim writes out the cluster's files where those on the disk are out of date, and proposes a claim for this
// folder. It fails with errConflict if the cluster's files have changed meanwhile.
//
// If the folder has the claim already, that claim is proposed again. This raises the files' revision, so that the state
// refuses a commit of the node's previous process that may still be on its way.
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

// stayAhead is for a folder whose files are up to date. If its worker didn't end cleanly, it repairs half-written
// files. Then it saves the marker without the revision of the clean end: the claim is about to raise the state's
// revision, and after a crash the old number would make the folder look out of date.
func (f *folder) stayAhead(old marker) error {
	if old.Rev == 0 {
		if err := f.repair(true); err != nil {
			return err
		}
	}
	return f.saveMarker()
}

// staleRoots returns the roots whose files on this disk are to be replaced by the cluster's. While the
// cluster has the files as unreplicated, none is replaced, and it is an error if this disk may lack the newest ones.
func (f *folder) staleRoots(old marker, dir string) (stale []*root, err error) {
	unlinked, err := f.collect(old, dir)
	if err != nil {
		return nil, err
	}
	files := &f.claim.files
	ahead := f.isAhead(old, files)
	for _, r := range f.roots {
		lost := !ahead || r.hasVanished(files.Set)
		if files.Unreplicated != "" {
			if lost {
				return nil, fmt.Errorf("the newest files weren't replicated, and %s may not have them; "+
					"`botnode files accept-loss` goes on with the last replicated ones, "+
					"and `botnode files forget` with those on this disk", r.at)
			}
			continue
		}
		isNewHere := !slices.Contains(old.Paths, r.path)
		if lost || slices.Contains(unlinked, r) || isNewHere {
			stale = append(stale, r)
		}
	}
	return stale, nil
}
