// Package files (not public API) replicates the files under certain paths, so that a worker (a bot that botnode runs as
// a child process) finds its data on whichever node it runs. The package writes the files to the disk before the worker
// starts. It then commits what the worker writes, before anybody else can learn of those writes, as through an answer
// to a user. docs/design/files.md explains why that is sound.
//
// The package treats files as bytes, and takes none of SQLite's locks. It uses these words:
//   - A copy is one run of the worker's program.
//   - The home is the node's working directory, and a root is one replicated path in it.
//   - A path is a file's name in the replicated fileset.Set, and a location is its absolute path on this machine.
//   - A cut is a reading of all files as they were at one moment.
//   - The claim is one node's exclusive right to commit cuts, and the marker is the file that records it in the home.
package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker"
)

// Cluster is the node's access to the replicated state.
type Cluster interface {
	worker.Cluster
	// Propose is like Apply, but doesn't wait until this node has applied the command. That wait would cost each answer
	// of the bot a round trip.
	Propose(ctx context.Context, cmd fsm.Command) (fsm.Result, error)
}

// Options configure a Keeper.
type Options struct {
	Cluster Cluster
	Bot     string
	// Home is the node's working directory. Its links are followed anew at each start.
	Home string
	// Paths are those of the node's --files. If there are any, the caller holds LockHome. The paths that are replicated
	// come with each start, in worker.Place.Files, and replace these in a folder's copy of the options.
	Paths Paths
	// Private are the locations that ParsePaths keeps from being replicated.
	Private []string
	Logger  *zap.Logger
	// MajorityStops, unless it is nil, reports whether the nodes that the majority needs have said that they stop.
	MajorityStops func(*fsm.State) bool

	leftOut []string // in a folder's copy: the paths inside Paths that aren't replicated

	times        times
	largeJournal int64      // tests lower it
	known        knownFiles // only the folder that is open uses it
}

// times are the keeper's waits, which tests change. While a cut waits for a file, the bot's answers wait too.
type times struct {
	tick    time.Duration // between two cuts that nobody waits for
	open    time.Duration // after this, a file counts as kept open, and cuts stop waiting for its close
	stalled time.Duration // how long cuts wait for a truncated file that doesn't grow
	rewrite time.Duration // how long cuts wait for a truncated file that keeps growing
	cut     time.Duration // if the files can't be read within this time, they are recorded as unreplicated
}

var defaultTimes = times{
	tick: time.Second, open: 250 * time.Millisecond, stalled: time.Second,
	rewrite: 10 * time.Second, cut: 15 * time.Second,
}

var errClaimLost = errors.New("this node no longer has the worker's files: another has taken them over, " +
	"or they were restored")

// Keeper replicates the files of one node's worker. Its methods are safe for concurrent use.
type Keeper struct {
	o       Options
	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	opening chan struct{}          // has an element while Open runs, so that calls take turns
	current atomic.Pointer[folder] // the folder that was opened last; nil after a start without replicated paths

	idleLock chan struct{} // has an element while idle is in use, which may last for a proposal
	idle     runs          // the runs that have no folder, since no path is replicated
}

// New returns a keeper, which touches nothing before Open.
func New(o Options) *Keeper {
	o.times = cmp.Or(o.times, defaultTimes)
	o.largeJournal = cmp.Or(o.largeJournal, largeJournal)
	o.known = knownFiles{}
	k := &Keeper{o: o, opening: make(chan struct{}, 1), idleLock: make(chan struct{}, 1)}
	k.ctx, k.cancel = context.WithCancel(context.Background())
	return k
}

// Open is called before a copy of the worker's program starts. When it returns, the files on the disk are the
// cluster's, or later ones.
func (k *Keeper) Open(ctx context.Context, at *worker.Place) (worker.Run, error) {
	select {
	case k.opening <- struct{}{}:
		defer func() { <-k.opening }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	r, err := k.open(ctx, at)
	if err != nil {
		return nil, fmt.Errorf("replicated files: %w", err)
	}
	return r, nil
}

// open lets a copy join the copies that are running. If none is, it opens a new folder.
func (k *Keeper) open(ctx context.Context, at *worker.Place) (*run, error) {
	home, err := k.home()
	if err != nil {
		return nil, err
	}
	r := &run{keeper: k, dir: resolve(cmp.Or(at.Dir, home)), files: at.Files, moved: at.Moved, isExec: at.IsExec}
	if k.beginIdle(r, nil) {
		return r, nil
	}
	if err := k.o.Cluster.Sync(ctx); err != nil {
		return nil, err
	}
	last := k.current.Load()
	if last != nil {
		if last.addUser() {
			if err := last.join(ctx, r, home); !errors.Is(err, errEnding) {
				return r, err
			}
		}
		if err := await(ctx, last.ended); err != nil {
			return nil, err
		}
	}
	if k.beginIdle(r, last) {
		return r, nil
	}
	if !slices.Equal(at.Files, k.pathsInForce()) { // another copy has found a path just before its end
		return nil, errors.New("the paths have changed during the start")
	}
	f, err := k.newFolder(home, at.Files)
	if err != nil {
		return nil, err
	}
	if err := f.open(ctx, r); err != nil {
		f.watcher.close()
		f.unlock()
		return nil, err
	}
	k.current.Store(f)
	go f.serve(k.ctx)
	if err := f.begin(ctx, r); err != nil {
		return r, err
	}
	// The node hides the values of a .env once it has applied the cut with that file, and the program may print one at
	// once. Without contact the program is paused anyway.
	syncing, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	_ = k.o.Cluster.Sync(syncing)
	return r, nil
}

// home returns the node's working directory, without links.
func (k *Keeper) home() (string, error) {
	home, err := filepath.Abs(k.o.Home)
	return resolve(home), err
}

func (k *Keeper) pathsInForce() (paths []string) {
	k.o.Cluster.View(func(s *fsm.State) { paths = s.ReplicatedPaths(k.o.Bot, k.o.Paths.Names()) })
	return paths
}

// beginIdle lets a run begin without a folder, if none is needed. ended is the last folder, if that has ended.
func (k *Keeper) beginIdle(r *run, ended *folder) bool {
	k.idleLock <- struct{}{}
	defer func() { <-k.idleLock }()
	files, _ := (&claim{o: &k.o}).applied()
	hasNoPaths := len(r.files)+len(files.InForce) == 0
	isBesideIdleRun := len(k.idle) > 0 && awaitsFirstCut(&files, k.o.Cluster.Self()) // Adopt opens a folder for both
	needsNoFolder := k.current.Load() == ended && (hasNoPaths || isBesideIdleRun)
	if needsNoFolder {
		r.folder = nil
		k.idle = append(k.idle, r)
		k.current.Store(nil)
	}
	return needsNoFolder
}

// endIdle forgets a run that has no folder. It returns false for any other run.
func (k *Keeper) endIdle(r *run) bool {
	k.idleLock <- struct{}{}
	defer func() { <-k.idleLock }()
	k.idle = slices.DeleteFunc(k.idle, func(other *run) bool { return other == r })
	return r.folder == nil
}

// newFolder checks that this node can replicate the paths, and returns a folder for them.
func (k *Keeper) newFolder(home string, paths []string) (f *folder, err error) {
	o := k.o
	if o.Paths, err = ParsePaths(home, paths, o.Private...); err != nil {
		return nil, err
	}
	files, _ := (&claim{o: &o}).applied()
	for path, isFolder := range o.Paths {
		isCreatedByTheProgram := slices.Contains(files.Unnamed.Found, path)
		o.Paths[path] = (isFolder && !isCreatedByTheProgram) || k.o.Paths[path] // only a flag can end in a slash
	}
	o.leftOut = files.LeftOut.InForce // it changes only while no copy runs
	if f, err = newFolder(&o, home); err != nil || len(k.o.Paths) > 0 {
		return f, err
	}
	// Nodes without --files may share a working directory, so such a node locks it only while its worker runs.
	unlock, err := LockHome(home)
	if err != nil {
		f.watcher.close()
		return nil, err
	}
	f.unlock = sync.OnceFunc(func() { _ = unlock() }) // closing a folder that was only read can't lose anything
	return f, nil
}

// Commit returns when all that the worker has written before the call is committed, or when the cluster has recorded
// that the files are unreplicated. If ctx ends first, Commit fails, but the work goes on.
func (k *Keeper) Commit(ctx context.Context) error {
	f := k.current.Load()
	if f == nil {
		return nil
	}
	return f.commit(ctx)
}

// AwaitEnd is called when no copy runs. It returns when the keeper reads none of the files any more. That may be later
// than the Close of the last copy, which doesn't wait for the last commit if the link to the node has ended.
func (k *Keeper) AwaitEnd(ctx context.Context) error {
	f := k.current.Load()
	if f == nil {
		return nil
	}
	select {
	case <-f.ended: // even if ctx has ended too
		return nil
	default:
		return await(ctx, f.ended)
	}
}

// Close stops replicating. What isn't committed yet stays on the disk only. No call of Open may be running, or follow.
func (k *Keeper) Close() error {
	k.cancel()
	if f := k.current.Load(); f != nil {
		<-f.ended
	}
	return nil
}

func await(ctx context.Context, done <-chan struct{}) error {
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
