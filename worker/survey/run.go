package survey

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/botnode/botnode/internal/system/proctable"
	"github.com/botnode/botnode/worker"
)

// run is what the survey knows of one copy, which is one run of the worker's program: where it runs, since when, and
// which processes it has.
type run struct {
	s         *Survey
	release   uint64 // the deployed version of the code that it runs; 0 for the code in the node's working directory
	dir       string
	started   time.Time
	processes worker.Processes
	isExec    bool
	ended     bool
	sieve     *proctable.Sieve // used only during a look
}

// Watch notes where a copy is about to start. It doesn't look at that folder, because a take-over waits for it.
func (s *Survey) Watch(at *worker.Place) worker.Run {
	return &run{s: s, release: at.Release, dir: resolve(at.Dir), isExec: at.IsExec, sieve: new(proctable.Sieve)}
}

// Started implements worker.Run.
func (r *run) Started(p worker.Processes) {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	r.started = time.Now()
	r.processes = p
	r.s.runs = append(slices.DeleteFunc(r.s.runs, func(old *run) bool { return old.ended }), r)
}

// Close implements worker.Run.
func (r *run) Close(context.Context, bool) {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	r.ended = true
}

// runAtHome returns the newest copy that is running in the node's working directory, if there is one.
func (s *Survey) runAtHome() (newest run, ok bool) {
	return s.newestRun(func(r *run) bool { return r.release == 0 })
}

func (s *Survey) newestRun(matches func(*run) bool) (newest run, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range slices.Backward(s.runs) {
		if matches(r) && !r.ended {
			return *r, true
		}
	}
	return run{}, false
}

// openForWriting returns the paths of the files that the copy's processes have open for writing, other than their
// stdout and stderr. It reads /proc, and so finds nothing except on Linux.
func (r *run) openForWriting() (paths []string) {
	group := r.processes.Group()
	if group == 0 {
		return nil
	}
	table := r.sieve.Read()
	for _, p := range table {
		// A child of the copy's session counts too, since the programs of pm2 have sessions of their own.
		if p.Session != group && table[p.Parent].Session != group {
			r.sieve.Ignore(p)
			continue
		}
		dir := filepath.Join("/proc", strconv.Itoa(p.PID), "fd")
		for _, fd := range readDir(dir, maxEntries) {
			path, err := os.Readlink(filepath.Join(dir, fd.Name()))
			if err != nil || !filepath.IsAbs(path) || fd.Name() == "1" || fd.Name() == "2" {
				continue
			}
			if info, err := fd.Info(); err == nil && info.Mode()&0o200 != 0 { // the link has the descriptor's mode
				paths = append(paths, path)
			}
		}
	}
	return paths
}
