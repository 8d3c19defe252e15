package files

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync/atomic"

	"go.uber.org/zap"

	"github.com/botnode/botnode/worker"
)

var errEnding = errors.New("the folder's other copies have ended")

// run is one copy's use of the replicated files, where a copy is one run of the worker's program. During a deploy, two
// copies may use the same folder at once.
type run struct {
	keeper    *Keeper
	folder    *folder                          // nil while no path is replicated
	files     []string                         // see worker.Place
	dir       string                           // the copy's working directory
	moved     []string                         // see worker.Place
	isExec    bool                             // see worker.Place
	processes atomic.Pointer[worker.Processes] // nil before Started
}

// Started implements worker.Run.
func (r *run) Started(p worker.Processes) { r.processes.Store(&p) }

// Close implements worker.Run. It is called when the copy has ended. After the last copy, it repairs half-written files
// and commits the files one last time.
func (r *run) Close(ctx context.Context, killed bool) {
	if r.keeper.endIdle(r) {
		return
	}
	f := r.folder
	// The job goes on even if ctx ends, and logs its own failure.
	_ = f.do(ctx, 1, func(ctx context.Context, last bool) error {
		f.runs = slices.DeleteFunc(f.runs, func(other *run) bool { return other == r })
		if p := r.processes.Load(); p != nil {
			f.rewrites.trustSaves((*p).Terminated())
		}
		err := f.leavePlace(r.dir)
		if last {
			err = errors.Join(err, f.finish(ctx, killed))
			f.unlock() // before the cluster learns of the copy's end, and starts the next
		} else {
			err = errors.Join(err, f.goOnWithout(r, killed))
		}
		if err != nil {
			f.o.Logger.Warn("can't put the worker's files in order after its end; the next start tries again",
				zap.String("code", "files_not_closed"), zap.Error(err))
		}
		return nil
	})
}

// goOnWithout has the next cut read what a run that has ended may have left, while other runs still use the folder.
func (f *folder) goOnWithout(ended *run, killed bool) (err error) {
	isCopy := func(r *run) bool { return !r.isExec }
	wasLastCopy := isCopy(ended) && !slices.ContainsFunc(f.runs, isCopy)
	if wasLastCopy && !f.claim.isLost() { // an operator's open shell must not keep a crash from being repaired
		err = f.repair(killed)
	}
	if wasLastCopy || ended.isExec {
		f.watcher.markAll() // as in finish
	} else {
		f.watcher.mark(f.rewrites.doubted()...)
	}
	return err
}

// addUser counts one more copy as a user of the folder. It fails if the folder is closing, or has lost its claim (the
// right to commit the files).
func (f *folder) addUser() bool {
	lost := f.claim.isLost()
	f.mu.Lock()
	defer f.mu.Unlock()
	if lost || f.users == 0 {
		return false
	}
	f.users++
	return true
}

// admit runs the job with which a run begins, and closes the run if that job fails. The job goes on even if ctx ends
// first.
func (f *folder) admit(ctx context.Context, r *run, job func(context.Context, bool) error) error {
	r.folder = f
	err := f.do(ctx, 0, job)
	if err != nil {
		r.Close(ctx, true)
	}
	return err
}

// begin admits the folder's first copy, and commits the files as they are on the disk. That may take longer than a
// start is allowed to, so it goes on even if ctx ends.
func (f *folder) begin(ctx context.Context, r *run) error {
	return f.admit(ctx, r, func(ctx context.Context, _ bool) error {
		err := f.replicate(ctx)
		f.runs = runs{r}
		return err
	})
}

// join lets a copy run beside those that use the folder already. The caller has called addUser. If all of those copies
// are ending, join fails with errEnding, so that the files they have left half written are repaired first. So
// it does if an operator has changed the paths since their start.
func (f *folder) join(ctx context.Context, r *run, home string) error {
	return f.admit(ctx, r, func(context.Context, bool) error {
		isAlive := func(other *run) bool { return !(runs{other}).ending() }
		paths := f.o.Paths.Names()
		hasSamePaths := slices.Equal(paths, r.files) || slices.Equal(paths, r.keeper.pathsInForce())
		if !hasSamePaths || !slices.ContainsFunc(f.runs, isAlive) {
			return errEnding
		}
		for _, root := range f.roots {
			if home != f.home && resolve(filepath.Join(home, root.path)) != root.at {
				return fmt.Errorf("the working directory now leads to %s, while the running worker uses %s: "+
					"make %s a link to a shared location, or run `botnode config set worker_overlap=false`",
					home, root.at, root.path)
			}
		}
		f.home = home
		f.runs = append(f.runs, r)
		return f.enterPlace(r.dir)
	})
}

// finish repairs the files after the last copy's end, and commits them. It compares all files, and not only those with
// events, since inotify misses writes through mmap.
func (f *folder) finish(ctx context.Context, killed bool) (err error) {
	if !f.claim.isLost() {
		err = f.repair(killed)
	}
	f.watcher.markAll()
	f.err = f.replicate(ctx)
	if f.err != nil || err != nil {
		return err // the marker then shows the next start that this end wasn't clean
	}
	return f.markClean()
}

// runs are the copies that use a folder.
type runs []*run

// started returns the processes of the copies that have been started.
func (rs runs) started() (all []worker.Processes) {
	for _, r := range rs {
		if p := r.processes.Load(); p != nil {
			all = append(all, *p)
		}
	}
	return all
}

// ending reports whether the processes of any of the copies have ended, or are being killed.
func (rs runs) ending() bool {
	return slices.ContainsFunc(rs.started(), func(p worker.Processes) bool { return p.Group() == 0 })
}

// pause stops the processes of all copies until resume is called.
func (rs runs) pause() (resume func()) {
	paused := rs.started()
	for _, p := range paused {
		p.Pause()
	}
	return func() {
		for _, p := range paused {
			p.Resume()
		}
	}
}
