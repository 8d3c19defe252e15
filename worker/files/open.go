package files

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/botnode/botnode/internal/storage/durable"
	"github.com/botnode/botnode/worker"
)

// Before a worker starts on this node, the node has to decide which files count: those on its disk, or those that the
// cluster has committed. It goes by the marker, a small file that the worker's last run here has left (marker.go).
//
// The disk is "ahead" if the marker shows that its files are the cluster's, with or without later writes. That is the
// usual case after a restart on the same node, and the files stay. If the worker has run on another node meanwhile, the
// disk isn't ahead, and the cluster's files are written out over it.
//
// A root is one path of --files. Files are "unreplicated" while the cluster knows that its version of them is old, for
// example because they have grown too large to be committed.

// open prepares the folder for the first copy of the worker's program. It makes sure that the disk has the cluster's
// files or later ones, and takes the claim, which is the exclusive right to commit them.
func (f *folder) open(ctx context.Context, r *run) error {
	for _, root := range f.roots {
		if slices.Contains(r.moved, root.path) {
			root.moved = true
			root.at = filepath.Join(r.dir, root.path)
		}
	}
	err := errConflict
	for errors.Is(err, errConflict) && ctx.Err() == nil {
		err = f.takeClaim(ctx)
	}
	if err != nil {
		return err
	}
	// The claim is committed now. Note the revision and the generation of the state at which it was taken.
	f.claim.since = f.claim.files.Rev
	f.claim.generation = f.marker.Lineage.Generation
	if err := f.makeRoots(); err != nil {
		return err
	}
	if err := f.detachMovedJournals(f.roots...); err != nil {
		return err
	}
	// The watcher knows nothing of earlier writes, so all files have to be read once.
	f.watcher.markAll()
	// A deployed program runs in its release's folder, r.dir, and gets links to the roots there.
	return f.enterPlace(r.dir)
}

// takeClaim writes out the cluster's files where those on the disk are out of date, and proposes a claim for this
// folder. It fails with errConflict if the cluster's files have changed meanwhile.
//
// If the folder has the claim already, that claim is proposed again. This raises the files' revision, so that the state
// refuses a commit of the node's previous process that may still be on its way.
func (f *folder) takeClaim(ctx context.Context) error {
	old, err := f.loadMarker()
	if err != nil {
		return err
	}
	f.marker = marker{Claim: old.Claim, Paths: f.o.Paths.Names(), Node: f.o.Cluster.Self().ID, Boot: worker.BootID()}
	f.claim.files, f.marker.Lineage = f.claim.applied()
	stale, err := f.staleRoots(old)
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
	// A disk that was ahead keeps its claim. Any other disk begins with a new one.
	if !f.isAhead(old, &f.claim.files) {
		f.marker.Claim = randomID()
	} else if err := f.stayAhead(old); err != nil {
		return err
	}
	f.claim.id = f.marker.Claim
	return f.claim.record(ctx, f.claim.files.Unreplicated)
}

// stayAhead is for a disk that keeps its files and its claim. old is the marker of the last run. If that run ended
// cleanly, old.Rev is the revision that the cluster's files had then. Otherwise old.Rev is 0.
//
// stayAhead saves the new marker, whose Rev is 0, before the claim is proposed. The claim raises the cluster's
// revision. If the node crashed then with the old marker still on the disk, the next start would find old.Rev below the
// cluster's revision, and would wrongly replace the files.
func (f *folder) stayAhead(old marker) error {
	if old.Rev == 0 {
		// The last run didn't end cleanly, so it may have left half-written files. true tells repair to assume that the
		// program was killed.
		if err := f.repair(true); err != nil {
			return err
		}
	}
	return f.saveMarker()
}

// staleRoots returns the roots whose files on this disk are to be replaced by the cluster's. While the
// cluster has the files as unreplicated, none is replaced, and it is an error if this disk may lack the newest ones.
func (f *folder) staleRoots(old marker) (stale []*root, err error) {
	// After a crash of the node, a root's newest version may still be in a release's folder. collect moves such
	// versions back to the node's working directory. unlinked are the roots for which it can't tell the right version,
	// for example because the link to the root is gone from the release's folder.
	unlinked, err := f.collect(old)
	if err != nil {
		return nil, err
	}
	files := &f.claim.files
	ahead := f.isAhead(old, files)
	for _, r := range f.roots {
		// lost means that this disk can't be trusted to have the root's newest files.
		lost := !ahead || f.hasVanished(r)
		if files.Unreplicated != "" {
			if lost {
				return nil, fmt.Errorf("the newest files weren't replicated, and %s may not have them; "+
					"`botnode files accept-loss` goes on with the last replicated ones, "+
					"and `botnode files forget` with those on this disk", r.at)
			}
			continue
		}
		isNewHere := !slices.Contains(old.Paths, r.path) // --files didn't name this root in the last run here
		if lost || slices.Contains(unlinked, r) || isNewHere {
			stale = append(stale, r)
		}
	}
	return stale, nil
}
