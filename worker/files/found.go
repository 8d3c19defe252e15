package files

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// A found path is one that the program has written, and that no operator has named. The keeper begins to replicate it
// while the program runs, because a restart would cost the program its memory. The cluster learns of the path first,
// and from then on starts the program nowhere else until a cut has that path.

// Adopt begins to replicate those of the paths for which there is room. They are files and folders that the running
// program has written. After an error, a later call completes the work, even without paths.
func (k *Keeper) Adopt(ctx context.Context, paths []string) error {
	if err := k.openForIdleRuns(ctx, paths); err != nil {
		return err
	}
	f := k.current.Load()
	if f == nil || len(paths) == 0 {
		return nil
	}
	err := f.do(ctx, 0, func(ctx context.Context, _ bool) error {
		if add, drop := f.choose(paths); len(add) > 0 {
			return f.changeFound(ctx, add, drop)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return f.commit(ctx)
}

// openForIdleRuns opens a folder for the runs that have started without any replicated path.
func (k *Keeper) openForIdleRuns(ctx context.Context, paths []string) error {
	k.idleLock <- struct{}{}
	defer func() { <-k.idleLock }()
	files, _ := (&claim{o: &k.o}).applied()
	if len(k.idle) == 0 || len(paths)+len(files.InForce) == 0 {
		return nil
	}
	home, err := k.home()
	if err != nil {
		return err
	}
	f, err := k.newFolder(home, nil)
	if err != nil {
		return err
	}
	f.runs = k.idle
	f.users = len(k.idle)
	if opened, err := f.openBeside(ctx, paths); !opened {
		f.watcher.close()
		f.unlock()
		return err
	}
	for _, r := range k.idle {
		r.folder = f
	}
	k.idle = nil
	k.current.Store(f)
	go f.serve(k.ctx)
	return nil
}

// openBeside is open for a folder that has no root yet, and whose runs have started.
func (f *folder) openBeside(ctx context.Context, paths []string) (opened bool, err error) {
	f.claim.files, _ = f.claim.applied()
	if add, _ := f.choose(paths); len(add) > 0 {
		if err := f.proposeFound(ctx, add, nil); err != nil {
			return false, err
		}
	}
	// Files that the cluster has must not be written out under a running program.
	if !awaitsFirstCut(&f.claim.files, f.o.Cluster.Self()) {
		return false, nil
	}
	f.setRoots(f.claim.files.InForce)
	err = f.open(ctx, f.runs[0])
	return err == nil, err
}

// awaitsFirstCut reports whether a node has found all replicated paths, and the cluster has no file of them yet.
func awaitsFirstCut(files *fsm.Files, node fsm.NodeRef) bool {
	areAllFound := len(files.InForce) > 0 && slices.Equal(files.InForce, files.Unnamed.Found)
	return areAllFound && len(files.Paths) == 0 && files.Node == node.ID
}

// choose returns those of the paths that can be added, and the found paths that have to make room for them.
func (f *folder) choose(paths []string) (add, drop []string) {
	if len(f.runs) == 0 {
		return nil, nil
	}
	files, _ := f.claim.applied()
	sizes := map[string]amount{}
	for _, path := range fileset.Uncovered(f.o.Paths.Names(), paths) {
		if size, ok := f.measureNew(path); ok && !fileset.Overlaps(files.ChosenPaths(), path) {
			sizes[path] = size
		}
	}
	used := amount{files.Set.Size(), files.Set.Len()}
	roots := f.o.Paths.Names()
	gone := slices.DeleteFunc(f.droppable(), func(r *root) bool { return exists(r.at) || files.Set.Get(r.path) != nil })
	for _, path := range smallestFirst(sizes) {
		// A path gets at most half of the room that is left. So one that was dropped doesn't come back at once.
		if !used.plus(sizes[path]).plus(sizes[path]).fits() {
			continue
		}
		next := fileset.Roots(roots, []string{path})
		if len(next) > max(fsm.MaxPaths, len(roots)) {
			if len(gone) == 0 {
				continue
			}
			drop = append(drop, gone[0].path)
			next = fileset.Uncovered(drop, next)
			gone = gone[1:]
		}
		roots = next
		used = used.plus(sizes[path])
		add = append(add, path)
	}
	return add, drop
}

// measureNew returns the amount of a path that isn't replicated yet. ok is false if it can't become a root while the
// program runs, as when the program reaches it through a link.
func (f *folder) measureNew(path string) (size amount, ok bool) {
	dir := f.runs[0].dir
	at := filepath.Join(dir, path)
	isElsewhere := func(r *run) bool { return r.dir != dir }
	hasLinkedRoot := slices.ContainsFunc(f.roots, func(r *root) bool { return covers(path, r.path) && f.isLinked(r) })
	if !exists(at) || resolve(at) != at || hasLinkedRoot || slices.ContainsFunc(f.runs, isElsewhere) {
		return size, false
	}
	if _, err := ParsePaths(f.home, []string{path}, f.o.Private...); err != nil {
		return size, false
	}
	found, err := listUpToLimit(path, func(name string, visit visitor) error {
		return walk(filepath.Join(dir, name), name, visit)
	})
	return amountOf(found, nil), err == nil
}

// isLinked reports whether a deployed program reaches a root through a link.
func (f *folder) isLinked(r *root) bool { return !r.moved && len(f.marker.Places) > 0 }

// isFound reports whether no operator has named a root.
func (f *folder) isFound(r *root) bool {
	files, _ := f.claim.applied()
	return slices.Contains(files.Unnamed.Found, r.path)
}

// droppable returns the roots that the keeper may stop replicating. It has to keep a linked one, since nobody else
// would bring that home.
func (f *folder) droppable() []*root {
	return slices.DeleteFunc(slices.Clone(f.roots), func(r *root) bool { return !f.isFound(r) || f.isLinked(r) })
}

// makeRoom drops the largest found paths, if the other files then fit. It reports whether it has dropped any.
func (f *folder) makeRoom(ctx context.Context) bool {
	droppable := f.droppable()
	if len(droppable) == 0 {
		return false
	}
	var used amount
	sizes := map[string]amount{}
	for _, r := range f.roots {
		found, _ := listUpToLimit(r.path, f.walk) // the next cut reports an error
		size := amountOf(found, f.shorten(found))
		if slices.Contains(droppable, r) {
			sizes[r.path] = size
		} else {
			used = used.plus(size)
		}
	}
	var drop []string
	for _, path := range smallestFirst(sizes) {
		if used.plus(sizes[path]).fits() {
			used = used.plus(sizes[path])
		} else {
			drop = append(drop, path)
		}
	}
	helpsOthers := used.fits() && len(drop) > 0 && len(drop) < len(f.roots)
	return helpsOthers && f.changeFound(ctx, nil, drop) == nil && f.rootOf(drop[0]) == nil
}

// changeFound asks the cluster to change the found paths, and makes the roots follow its answer.
func (f *folder) changeFound(ctx context.Context, add, drop []string) error {
	if err := f.proposeFound(ctx, add, drop); err != nil {
		return err
	}
	paths := fileset.Roots(fileset.Uncovered(drop, f.o.Paths.Names()), add)
	if f.claim.isLost() || !slices.Equal(paths, f.claim.files.InForce) { // the cluster has refused
		return nil
	}
	f.setRoots(paths)
	if len(drop) > 0 {
		f.o.Logger.Info("stopped replicating files that nobody has named, to make room for the others",
			zap.String("code", "state_file_dropped"), zap.Strings("paths", drop))
	}
	f.marker.Paths = paths
	return f.saveMarker()
}

// proposeFound proposes a change, and reads the state's files anew. Only those tell whether the change has been made,
// since a repeat is refused too.
func (f *folder) proposeFound(ctx context.Context, add, drop []string) error {
	c := &f.claim
	cmd := &fsm.ChangeFoundPaths{Bot: f.o.Bot, Node: f.o.Cluster.Self(), Rev: c.files.Rev, Add: add, Drop: drop}
	if _, err := c.propose(ctx, cmd); err != nil && !errors.Is(err, errConflict) {
		return err
	}
	if err := pause.Try(ctx, retryAfter, func() error { return f.o.Cluster.Sync(ctx) }); err != nil {
		return err
	}
	c.files, _ = c.applied()
	f.watcher.markAll() // the next cut begins with those files
	return nil
}

// setRoots replaces the roots. A new one is where the running program has written it.
func (f *folder) setRoots(paths []string) {
	f.roots = slices.DeleteFunc(f.roots, func(r *root) bool { return !slices.Contains(paths, r.path) })
	maps.DeleteFunc(f.o.Paths, func(path string, _ bool) bool { return !slices.Contains(paths, path) })
	for _, path := range fileset.Uncovered(f.o.Paths.Names(), paths) {
		dir := f.runs[0].dir
		f.roots = append(f.roots, &root{path: path, at: filepath.Join(dir, path), moved: dir != f.home})
		f.o.Paths[path] = false
	}
	hasNoRoot := func(path string) bool { return f.rootOf(path) == nil }
	f.undecided = slices.DeleteFunc(f.undecided, hasNoRoot)
	maps.DeleteFunc(f.merged, func(path string, _ bool) bool { return hasNoRoot(path) })
	maps.DeleteFunc(f.o.known, func(path string, _ knownFile) bool { return hasNoRoot(path) })
	for _, path := range slices.DeleteFunc(f.rewrites.doubted(), func(path string) bool { return !hasNoRoot(path) }) {
		f.rewrites.forget(path)
	}
	f.watcher.setRoots(paths)
}

type visitor = func(path string, info fs.FileInfo) error

// listUpToLimit lists a root and its journals. It fails as soon as it has found more files than can be replicated.
func listUpToLimit(path string, walk func(top string, visit visitor) error) (found listing, err error) {
	found = listing{}
	for _, top := range withJournals(path) {
		err = errors.Join(err, walk(top, func(path string, info fs.FileInfo) error {
			found[path] = info
			if len(found) > fileset.MaxFiles {
				return fileset.ErrTooLarge
			}
			return fileset.CheckPath(path)
		}))
	}
	return found, err
}
