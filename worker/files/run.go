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

// run is one copy's use of a folder.
type run struct {
	folder    *folder
	dir       string
	processes atomic.Pointer[worker.Processes] // nil before Started
}

// Started implements worker.Run.
func (r *run) Started(p worker.Processes) { r.processes.Store(&p) }

// Close implements worker.Run.
func (r *run) Close(ctx context.Context, killed bool) {
	f := r.folder
	_ = f.do(ctx, 1, func(ctx context.Context, last bool) error { // it goes on after ctx, and logs its failure
		f.runs = slices.DeleteFunc(f.runs, func(other *run) bool { return other == r })
		if p := r.processes.Load(); p != nil {
			f.rewrites.trustSaves((*p).Terminated())
		}
		err := f.leavePlace(r.dir)
		if last {
			err = errors.Join(err, f.finish(ctx, killed))
		} else {
			f.watcher.mark(f.rewrites.doubted()...)
		}
		if err != nil {
			f.o.Logger.Warn("can't put the worker's files in order after its end; the next start tries again",
				zap.String("code", "files_not_closed"), zap.Error(err))
		}
		return nil
	})
}

// addUser fails if the folder is closing, or has lost its claim.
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

// admit runs the job with which a run begins. The job goes on if ctx ends first.
func (f *folder) admit(ctx context.Context, r *run, job func(context.Context, bool) error) error {
	r.folder = f
	err := f.do(ctx, 0, job)
	if err != nil {
		r.Close(ctx, true)
	}
	return err
}

// begin takes the first cut, which may take longer than a start is allowed to.
func (f *folder) begin(ctx context.Context, r *run) error {
	return f.admit(ctx, r, func(ctx context.Context, _ bool) error {
		err := f.replicate(ctx)
		f.runs = runs{r}
		return err
	})
}

// join lets a copy run beside the others. It follows addUser.
func (f *folder) join(ctx context.Context, r *run, home string) error {
	return f.admit(ctx, r, func(context.Context, bool) error {
		if !slices.ContainsFunc(f.runs, func(other *run) bool { return !(runs{other}).ending() }) {
			return errEnding // what they have left half written is repaired first
		}
		for _, root := range f.roots {
			if home != f.home && resolve(filepath.Join(home, root.path)) != root.at {
				return fmt.Errorf("the working directory now leads to %s, while the running worker uses %s: "+
					"make %s a link to a shared location, or use --worker-exclusive", home, root.at, root.path)
			}
		}
		f.home = home
		f.runs = append(f.runs, r)
		return f.enterPlace(r.dir)
	})
}

// finish takes the last cut. It compares everything, since inotify misses writes through mmap.
func (f *folder) finish(ctx context.Context, killed bool) (err error) {
	if !f.claim.isLost() {
		err = f.repair(killed)
	}
	f.watcher.markAll()
	f.err = f.replicate(ctx)
	if f.err != nil || err != nil {
		return err // the next start finds no clean end
	}
	return f.markClean()
}

type runs []*run

func (rs runs) started() (all []worker.Processes) {
	for _, r := range rs {
		if p := r.processes.Load(); p != nil {
			all = append(all, *p)
		}
	}
	return all
}

// ending reports whether the processes of a run have ended or are being killed.
func (rs runs) ending() bool {
	return slices.ContainsFunc(rs.started(), func(p worker.Processes) bool { return p.Group() == 0 })
}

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
