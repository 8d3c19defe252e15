package backup

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/storage/disk"
	"github.com/botnode/botnode/internal/storage/durable"
	"github.com/botnode/botnode/internal/storage/offsite"
)

// Schedule makes a node save backups while it leads. Every node that may lead needs one.
type Schedule struct {
	Dir   string // "" for none
	Every time.Duration
	Keep  int // how many of the cluster's files stay in Dir; 0 for all
	// Daily also keeps a backup for each of the last days. Keep and Daily then count the backups of all nodes.
	Daily bool
	// Bucket is where the files are copied to, or nil. Package process runs the copying.
	Bucket *offsite.Target
}

// The reach of a schedule that keeps all backups, or of none, and the longest reach.
const (
	defaultReach = 48 * time.Hour
	maxReach     = 365 * 24 * time.Hour
)

// Reach returns how far the newest Keep backups go back.
func (s Schedule) Reach() time.Duration {
	if s.Keep <= 0 || s.Every <= 0 {
		return defaultReach
	}
	return time.Duration(min(float64(s.Keep)*float64(s.Every), float64(maxReach)))
}

// saver saves backups when they are due.
type saver struct {
	manager *Keeper
	o       Schedule
	pruned  time.Time  // when prune has last run; owned by run
	writing sync.Mutex // held while this process has an unfinished file in the directory

	spaceOf     func(dir string) (disk.Space, bool)
	filesSize   func() uint64 // of the bots' replicated files
	checkRoomAt time.Time     // when keepRoom is due; owned by run
	newestSize  atomic.Uint64 // of the newest backup in the directory, as keepRoom has last seen it

	mu     sync.Mutex // guards what follows
	last   time.Time  // time of the cluster's newest file in the directory
	size   int64      // size of that file
	failed string     // error of the last attempt, or ""
	// kept and thinned are as in Report.
	kept, thinned int
}

// Report is the status of a node's scheduled backups.
type Report struct {
	EveryMS int64  `json:"every_ms"`
	LastMS  int64  `json:"last_ms,omitempty"`
	Failed  string `json:"failed,omitempty"`
	// Kept counts the backups in the node's folder, and Thinned those that it would have too if its disk were larger.
	Kept    int `json:"kept,omitempty"`
	Thinned int `json:"thinned,omitempty"`
}

// retry is the wait after a failure, unless the schedule's interval is shorter.
const retry = time.Minute

// run saves backups until the node ends. The time of the last backup is read from the directory,
// because nodes may share it and the leadership moves.
func (a *saver) run(ctx context.Context) {
	look := min(a.o.Every/10, time.Second)
	next := time.Time{}
	for pause.For(ctx, max(look, 10*time.Millisecond)) == nil {
		// Save nothing while the bots are held: a trial restore may have production's folder and bucket in its
		// settings. Nor before the log's first entry is applied: that would be an empty backup, and put off the next.
		if !a.manager.o.State.Member() || !a.manager.o.State.Released() || time.Now().Before(next) {
			continue
		}
		if !time.Now().Before(a.checkRoomAt) {
			a.keepRoom()
		}
		if _, leads := a.manager.o.Raft.Established(); !leads {
			a.pruneAsFollower(ctx)
			continue
		}
		if err := a.saveIfDue(ctx); err != nil {
			a.note(backupfile.File{}, err)
			a.manager.o.Log.Warn("backup failed",
				zap.String("code", "backup_failed"), zap.String("dir", a.o.Dir), zap.Error(err))
			next = time.Now().Add(min(retry, a.o.Every))
		}
	}
}

func (a *saver) saveIfDue(ctx context.Context) error {
	files, err := a.files()
	if err != nil {
		return err
	}
	if len(files) > 0 && time.Since(files[0].TrustedTime()) < a.o.Every {
		a.note(files[0], nil)
		a.manager.NoteIfPossible(ctx, files[0].Name, fsm.BackupOnNode)
		return nil
	}
	if err := a.removePartial(); err != nil {
		return err
	}
	h, err := a.save(api.OccasionScheduled)
	if err != nil {
		return err
	}
	a.note(backupfile.File{Name: h.FileName(), Index: h.Index, At: h.Created}, nil)
	a.manager.NoteIfPossible(ctx, h.FileName(), fsm.BackupOnNode)
	defer a.keepRoom()
	return a.prune(ctx)
}

// files lists the cluster's backups in the directory, newest first. Only names in the backup format count, so no other
// file is ever removed.
func (a *saver) files() ([]backupfile.File, error) {
	entries, err := os.ReadDir(a.o.Dir)
	var names []string
	for _, e := range entries {
		if e.Type().IsRegular() {
			names = append(names, e.Name())
		}
	}
	return backupfile.NamesOf(a.manager.o.ClusterID()).NewestFirst(names), err
}

// save writes a backup to a temporary file and renames it, so that a backup's name never refers to a partial file.
func (a *saver) save(occasion string) (h backupfile.Header, err error) {
	a.writing.Lock()
	defer a.writing.Unlock()
	err = durable.Create(a.o.Dir, a.tempPrefix()+"*.tmp", func(to *os.File) (string, error) {
		h, err = a.manager.write(a.leavingRoom(to), occasion)
		return h.FileName(), err
	})
	if err == nil {
		a.manager.o.Log.Info("backup saved", zap.String("file", h.FileName()),
			zap.Int64("bytes", a.sizeOf(h.FileName())), zap.Uint64("index", h.Index))
	}
	return h, err
}

// sizeOf returns the size of a file in the directory, or 0 if that is gone.
func (a *saver) sizeOf(name string) int64 {
	info, err := os.Stat(filepath.Join(a.o.Dir, name))
	if err != nil {
		return 0
	}
	return info.Size()
}

// tempPrefix returns the name prefix of this node's unfinished files. The directory may be shared, even
// with other clusters.
func (a *saver) tempPrefix() string {
	return ".botnode-" + a.manager.o.ClusterID() + "-" + a.manager.o.ID + "-"
}

// removePartial removes the unfinished files of this node's earlier processes. Each is as large as a backup.
func (a *saver) removePartial() error {
	a.writing.Lock()
	defer a.writing.Unlock()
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

// pruneAsFollower removes, with Daily, what this node has saved while it led, once newer backups replace it. Otherwise
// those backups would stay until the node leads again, and could be of any age.
func (a *saver) pruneAsFollower(ctx context.Context) {
	if !a.o.Daily || time.Since(a.pruned) < a.o.Every {
		return
	}
	a.warnIfNotPruned(a.prune(ctx))
}

func (a *saver) warnIfNotPruned(err error) {
	if err != nil {
		a.manager.o.Log.Warn("failed to remove an old backup",
			zap.String("code", "backup_prune_failed"), zap.String("dir", a.o.Dir), zap.Error(err))
	}
}

// prune removes this node's backups that aren't kept. If another node doesn't answer, more of them stay.
func (a *saver) prune(ctx context.Context) error {
	a.pruned = time.Now()
	files, err := a.files()
	own := Thinned(a.o.Dir, a.manager.o.ClusterID())
	for _, f := range files {
		own = append(own, f.Name)
	}
	if err != nil || len(own) == 0 {
		return err
	}
	names := own
	if a.o.Daily {
		names = slices.Concat(own, a.manager.o.Node.BackupNames(ctx))
	}
	all := backupfile.NamesOf(a.manager.o.ClusterID()).NewestFirst(names)
	var errs []error
	for _, f := range (backupfile.Retention{Keep: a.o.Keep, Daily: a.o.Daily}).Surplus(all) {
		if slices.Contains(own, f.Name) {
			errs = append(errs, a.remove(f.Name), a.remove(markerPrefix+f.Name))
		}
	}
	return errors.Join(errs...)
}

// remove removes a file of the directory, if it is there.
func (a *saver) remove(name string) error {
	if err := os.Remove(filepath.Join(a.o.Dir, name)); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

// note records the result of the last check or attempt.
func (a *saver) note(f backupfile.File, err error) {
	size := a.sizeOf(f.Name)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.failed = ""
	if err != nil {
		a.failed = err.Error()
	} else {
		a.last = f.At
		a.size = size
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
	r := &Report{EveryMS: a.o.Every.Milliseconds(), Failed: a.failed, Kept: a.kept, Thinned: a.thinned}
	if !a.last.IsZero() {
		r.LastMS = a.last.UnixMilli()
	}
	return r
}
