package files

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/base/pause"
)

// folder replicates the worker's files for as long as the worker runs on this node: from the start of one copy (a run
// of the program) until no copy is left. During that time the node has the claim, which is the exclusive right to
// commit the files.
//
// A watcher counts the changes on the disk. Callers of commit wait until that count is committed. The goroutine of
// serve does the work: it takes a cut, which is a consistent reading of the files, and proposes it to the cluster.
// After open, only that goroutine touches the disk and proposes.
type folder struct {
	o        *Options
	watcher  *watcher
	claim    claim
	home     string  // the node's working directory, without links
	roots    []*root // the replicated paths
	runs     runs    // the copies that use the files
	marker   marker
	unlock   func() // releases the home, if it was locked for this folder; may be called twice
	rewrites rewrites
	retryAt  time.Time // when to try the next cut, while the files are unreplicated

	unrepaired []string // half-written files that repair has failed on; the last cut keeps their committed versions
	undecided  []string // SQLite's journals whose super-journal still existed in a cut's last round

	merged map[string]bool // the databases that were last read together with a large journal

	wake  chan struct{} // capacity 1; wakes serve
	ended chan struct{} // closed when serve has returned
	err   error         // of the last cut; other goroutines read it after ended is closed

	mu        sync.Mutex              // guards what follows
	users     int                     // the runs that aren't closed; it never rises again from 0
	jobs      []func(context.Context) // what do has handed to serve
	committed uint64                  // the watcher's count up to which the changes are committed
	wanted    uint64                  // the highest count that a caller of commit has waited for
	// callersPass means that commit returns at once. It is set only while the cluster knows that the files are
	// unreplicated.
	callersPass bool
	progress    chan struct{} // closed and replaced when the waiting callers of commit should check again
}

func newFolder(o *Options, home string) (*folder, error) {
	w, err := newWatcher(o.Paths.Names())
	if err != nil {
		return nil, err
	}
	w.leftOut = o.leftOut
	f := &folder{
		o: o, watcher: w, claim: claim{o: o}, home: home, rewrites: newRewrites(o.times), users: 1,
		wake: make(chan struct{}, 1), ended: make(chan struct{}), progress: make(chan struct{}),
		unlock: func() {}, merged: map[string]bool{},
	}
	for _, path := range o.Paths.Names() {
		f.roots = append(f.roots, &root{path: path, at: f.atHome(path)})
	}
	return f, nil
}

// commit waits until all changes that were made before the call are committed. See Keeper.Commit.
func (f *folder) commit(ctx context.Context) error {
	count := f.watcher.count()
	for !f.claim.isLost() {
		select {
		case <-f.ended:
			return f.err
		default:
		}
		progress := f.want(count)
		if progress == nil {
			return nil
		}
		select {
		case <-progress:
		case <-f.ended:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return errClaimLost
}

// want asks serve for a cut that covers the watcher's changes up to count. It returns a channel that is closed when the
// caller should ask again, or nil if there is nothing to wait for.
func (f *folder) want(count uint64) (progress <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.callersPass || count <= f.committed {
		return nil
	}
	f.wanted = max(f.wanted, count)
	f.signal()
	return f.progress
}

// signal wakes serve.
func (f *folder) signal() {
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

// publish makes a change under the lock, and wakes the waiting callers of commit.
func (f *folder) publish(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
	close(f.progress)
	f.progress = make(chan struct{})
}

// do runs a job on the goroutine of serve, and waits for its result. The job runs even if ctx ends first. leaving is
// the number of users that leave the folder with this job, and the job's argument last says that none is left then.
func (f *folder) do(ctx context.Context, leaving int, job func(ctx context.Context, last bool) error) error {
	result := make(chan error, 1)
	f.publish(func() {
		f.users -= leaving
		last := f.users == 0
		f.jobs = append(f.jobs, func(ctx context.Context) { result <- job(ctx, last) })
	})
	f.signal()
	select {
	case err := <-result:
		return err
	case <-f.ended:
		return context.Canceled
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// serve runs jobs and takes cuts, until the last user has left or ctx ends. At each tick it also commits the changes
// that nobody waits for.
func (f *folder) serve(ctx context.Context) {
	defer f.watcher.close() // runs after ended is closed, since a closed watcher would report no changes
	defer close(f.ended)
	defer f.unlock()
	tick := pause.NewTicker(f.o.times.tick)
	defer tick.Stop()
	for more := true; more; {
		select {
		case <-f.wake:
			more = f.step(ctx, 0)
		case <-tick.C:
			f.mirror()
			if f.majorityStops() {
				f.watcher.markAll() // so that replicate is called, even if the worker writes nothing
			}
			more = f.step(ctx, f.watcher.count())
		case <-ctx.Done():
			f.err = errors.New("the node is stopping, and commits the worker's files no more")
			return
		}
	}
}

// step runs the waiting jobs. Then it takes a cut if a caller waits for one, or if the changes up to count aren't
// committed. It reports whether the folder still has a user.
func (f *folder) step(ctx context.Context, count uint64) bool {
	f.mu.Lock()
	jobs := f.jobs
	used := f.users > 0
	due := max(count, f.wanted) > f.committed && f.mayTakeCut()
	f.jobs = nil
	f.mu.Unlock()
	for _, job := range jobs {
		job(ctx)
	}
	if used && due && f.replicate(ctx) != nil {
		_ = pause.For(ctx, retryAfter) // if ctx has ended, serve notices that
		f.publish(func() {})           // the waiting callers ask again, or learn that the claim is lost
	}
	return used
}

// mayTakeCut is false while the files are unreplicated and the next attempt isn't due yet. The caller holds mu.
func (f *folder) mayTakeCut() bool { return !f.callersPass || time.Now().After(f.retryAt) }
