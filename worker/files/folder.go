package files

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/pause"
)

// folder is the files under one claim, from the start of a copy until no copy is left. After open, only the goroutine
// of serve touches the disk and proposes.
type folder struct {
	o        *Options
	watcher  *watcher
	claim    claim
	home     string
	roots    []*root
	runs     runs
	marker   marker
	rewrites rewrites
	retryAt  time.Time // of the next cut, while the files are unreplicated

	unrepaired []string // half-written files, which the last cut leaves as they were committed
	undecided  []string // journals whose super-journal still existed in the last round

	wake  chan struct{}
	ended chan struct{} // closed when serve has returned
	err   error         // of the last cut; others read it after ended

	mu        sync.Mutex // guards what follows
	users     int        // runs that aren't closed; it never rises from 0
	jobs      []func(context.Context)
	committed uint64        // the watcher's count up to which changes are committed
	wanted    uint64        // the highest count that a caller has waited for
	unheld    bool          // nobody waits; only while the cluster has the files as unreplicated
	progress  chan struct{} // closed and replaced when waiting callers should look again
}

func newFolder(o *Options, home string) (*folder, error) {
	w, err := newWatcher(o.Paths.Names())
	if err != nil {
		return nil, err
	}
	f := &folder{
		o: o, watcher: w, claim: claim{o: o}, home: home, rewrites: newRewrites(o.times), users: 1,
		wake: make(chan struct{}, 1), ended: make(chan struct{}), progress: make(chan struct{}),
	}
	for _, path := range o.Paths.Names() {
		f.roots = append(f.roots, &root{path: path, at: f.atHome(path)})
	}
	return f, nil
}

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

// want asks for a cut that covers a count. It returns nil if none is needed.
func (f *folder) want(count uint64) (progress <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.unheld || count <= f.committed {
		return nil
	}
	f.wanted = max(f.wanted, count)
	f.signal()
	return f.progress
}

func (f *folder) signal() {
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

// publish makes a change under the lock, and has waiting callers look at it.
func (f *folder) publish(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
	close(f.progress)
	f.progress = make(chan struct{})
}

// do has serve run a job, even if ctx ends first. leaving is the number of users that go with it.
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

func (f *folder) serve(ctx context.Context) {
	defer f.watcher.close() // after ended, since a closed watcher sees no changes
	defer close(f.ended)
	tick := pause.NewTicker(f.o.times.tick)
	defer tick.Stop()
	for more := true; more; {
		select {
		case <-f.wake:
			more = f.step(ctx, 0)
		case <-tick.C:
			f.mirror()
			more = f.step(ctx, f.watcher.count())
		case <-ctx.Done():
			f.err = errors.New("the node is stopping, and commits the worker's files no more")
			return
		}
	}
}

// step runs the jobs, and a cut if a caller waits or count isn't committed. It reports whether a user is left.
func (f *folder) step(ctx context.Context, count uint64) bool {
	f.mu.Lock()
	jobs := f.jobs
	used := f.users > 0
	due := max(count, f.wanted) > f.committed && (!f.unheld || time.Now().After(f.retryAt))
	f.jobs = nil
	f.mu.Unlock()
	for _, job := range jobs {
		job(ctx)
	}
	if used && due && f.replicate(ctx) != nil {
		_ = pause.For(ctx, retryAfter) // serve sees the end of ctx
		f.publish(func() {})
	}
	return used
}
