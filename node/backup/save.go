package backup

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/backupfile"
	"github.com/botnode/botnode/internal/durable"
	"github.com/botnode/botnode/internal/offsite"
	"github.com/botnode/botnode/internal/pause"
)

// Schedule makes a node save backups while it leads. Every node that may lead needs one.
type Schedule struct {
	Dir   string // "" for none
	Every time.Duration
	Keep  int // how many of the cluster's files stay in Dir; 0 for all
	// Bucket is where the files are copied to, or nil. A node only reads it: package process does the copying.
	Bucket *offsite.Target
}

// saver saves backups when they are due.
type saver struct {
	manager *Keeper
	o       Schedule

	mu     sync.Mutex // guards what follows
	last   time.Time  // time of the cluster's newest file in the directory
	size   int64      // size of that file
	failed string     // error of the last attempt, or ""
}

// Report is the status of a node's scheduled backups.
type Report struct {
	EveryMS int64  `json:"every_ms"`
	LastMS  int64  `json:"last_ms,omitempty"`
	Failed  string `json:"failed,omitempty"`
}

// retry is the wait after a failure, unless the schedule's interval is shorter.
const retry = time.Minute

// run saves backups until the node ends. The time of the last backup is read from the directory,
// because nodes may share it and the leadership moves.
func (a *saver) run(ctx context.Context) {
	look := min(a.o.Every/10, time.Second)
	next := time.Time{}
	for pause.For(ctx, max(look, 10*time.Millisecond)) == nil {
		_, leads := a.manager.o.Raft.Established()
		if !leads || !a.manager.o.State.Member() || time.Now().Before(next) {
			continue
		}
		if !a.manager.o.State.Released() {
			// Save nothing while the bots are held: a trial restore may have production's folder and bucket in its
			// settings. Nor before the log's first entry is applied: that would be an empty backup, and put off the
			// next one.
			continue
		}
		files, err := a.files()
		if err == nil {
			if len(files) > 0 && time.Since(files[0].at) < a.o.Every {
				a.note(files[0], nil)
				continue
			}
			err = a.save()
		}
		if err != nil {
			a.note(file{}, err)
			a.manager.o.Log.Warn("backup failed",
				zap.String("code", "backup_failed"), zap.String("dir", a.o.Dir), zap.Error(err))
			next = time.Now().Add(min(retry, a.o.Every))
		}
	}
}

// file is a scheduled backup of this cluster.
type file struct {
	name  string
	index uint64
	at    time.Time // zero if the name has a time in the future
	size  int64
}

// Skew is how far ahead another node's clock may be.
const Skew = time.Minute

// files lists the cluster's backups in the directory, newest first. It orders them by log index, which never goes back.
// A clock may go back: ordered by time, a file saved while the clock was years ahead would stay the newest, and no
// other would be made or kept. Only names in the backup format count, so no other file is ever removed.
func (a *saver) files() ([]file, error) {
	entries, err := os.ReadDir(a.o.Dir)
	if err != nil {
		return nil, err
	}
	names := backupfile.NamesOf(a.manager.o.ClusterID())
	var files []file
	for _, e := range entries {
		index, at, ok := names.Parse(e.Name())
		if !ok || !e.Type().IsRegular() {
			continue
		}
		if time.Until(at) > Skew {
			at = time.Time{}
		}
		f := file{name: e.Name(), index: index, at: at}
		if info, err := e.Info(); err == nil {
			f.size = info.Size()
		}
		files = append(files, f)
	}
	slices.SortFunc(files, func(x, y file) int { return cmp.Or(cmp.Compare(y.index, x.index), y.at.Compare(x.at)) })
	return files, nil
}

// save writes a backup to a temporary file and renames it, so that a backup's name never refers to a
// partial file. Then it prunes old backups.
func (a *saver) save() error {
	if err := a.removePartial(); err != nil {
		return err
	}
	var f file
	err := durable.Create(a.o.Dir, a.tempPrefix()+"*.tmp", func(to *os.File) (string, error) {
		h, err := a.manager.write(to, api.OccasionScheduled)
		if err != nil {
			return "", err
		}
		f.index = h.Index
		f.at = h.Created
		f.name = h.FileName()
		if info, bad := to.Stat(); bad == nil {
			f.size = info.Size()
		}
		return f.name, nil
	})
	if err != nil {
		return err
	}
	a.note(f, nil)
	a.manager.o.Log.Info("backup saved",
		zap.String("file", f.name), zap.Int64("bytes", f.size), zap.Uint64("index", f.index))
	return a.prune()
}

// tempPrefix returns the name prefix of this node's unfinished files. The directory may be shared, even
// with other clusters.
func (a *saver) tempPrefix() string {
	return ".botnode-" + a.manager.o.ClusterID() + "-" + a.manager.o.ID + "-"
}

// removePartial removes the unfinished files of this node's earlier processes. Each is as large as a backup.
func (a *saver) removePartial() error {
	entries, err := os.ReadDir(a.o.Dir)
	if err != nil {
		return err
	}
	own := regexp.MustCompile(`^` + regexp.QuoteMeta(a.tempPrefix()) + `\d+\.tmp$`)
	var errs []error
	for _, e := range entries {
		if own.MatchString(e.Name()) && e.Type().IsRegular() {
			errs = append(errs, os.Remove(filepath.Join(a.o.Dir, e.Name())))
		}
	}
	return errors.Join(errs...)
}

func (a *saver) prune() error {
	if a.o.Keep <= 0 {
		return nil
	}
	files, err := a.files()
	if err != nil || len(files) <= a.o.Keep {
		return err
	}
	var errs []error
	for _, f := range files[a.o.Keep:] {
		if err := os.Remove(filepath.Join(a.o.Dir, f.name)); err != nil && !errors.Is(err, os.ErrNotExist) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// note records the result of the last check or attempt.
func (a *saver) note(f file, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.failed = ""
	if err != nil {
		a.failed = err.Error()
	} else {
		a.last = f.at
		a.size = f.size
	}
	if a.manager.o.Saved != nil {
		a.manager.o.Saved(a.last, a.size, err)
	}
}

func (a *saver) report() *Report {
	if a == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	r := &Report{EveryMS: a.o.Every.Milliseconds(), Failed: a.failed}
	if !a.last.IsZero() {
		r.LastMS = a.last.UnixMilli()
	}
	return r
}
