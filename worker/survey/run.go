package survey

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/botnode/botnode/internal/proctable"
	"github.com/botnode/botnode/worker"
)

// run is one copy.
type run struct {
	s         *Survey
	release   uint64
	dir       string
	started   time.Time
	processes worker.Processes
	ended     bool
}

// Open implements worker.Keeper. It doesn't look at the folder, since a take-over waits for it.
func (s *Survey) Open(_ context.Context, at *worker.Place) (worker.Run, error) {
	return &run{s: s, release: at.Release, dir: resolve(at.Dir)}, nil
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

// lastRun returns the newest copy of a release, and rather one that hasn't ended.
func (s *Survey) lastRun(release uint64) (last run, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.runs {
		if r.release == release && (!ok || last.ended || !r.ended) {
			last = *r
			ok = true
		}
	}
	return last, ok
}

// openForWriting returns the paths of the files that the copy has open to write. Only Linux tells.
func (r *run) openForWriting() (paths []string) {
	group := r.processes.Group()
	if group == 0 {
		return nil
	}
	table := proctable.Read()
	for _, p := range table {
		if p.Session != group && table[p.Parent].Session != group { // pm2's programs have sessions of their own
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
