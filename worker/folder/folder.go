// Package folder (not public API) owns the folder in which a node runs its worker. It uses four packages, each of which
// does one job there, and it passes on what one has to know from another:
//
//   - worker/releases, the installer, puts each deployed version of the code into a folder of its own.
//   - worker/botfiles, the mover, takes the bot's own files into that folder, and back.
//   - worker/files, the replication, commits the files under certain paths to the cluster.
//   - worker/survey reports the code, and the files that nothing replicates yet.
//
// run.go has the steps of a start and of an end.
package folder

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/botfiles"
	"github.com/botnode/botnode/worker/files"
	"github.com/botnode/botnode/worker/releases"
	"github.com/botnode/botnode/worker/survey"
)

// linkInterval is how often the working directory's links to a running bot's files are checked, for an edit of the
// owner's and for files that have come or gone.
const linkInterval = time.Second

// surveyTimeout bounds how long one turn of the survey waits for the cluster.
const surveyTimeout = 5 * time.Second

// Options configure a Folder.
type Options struct {
	Cluster files.Cluster
	// MajorityStops is passed on in files.Options and survey.Options.
	MajorityStops func(*fsm.State) bool
	// Files are the paths of the node's --files. The cluster may name others at any time.
	Files files.Paths
	// PrivatePaths are the node's own files and folders, which must not be replicated; "" is ignored.
	PrivatePaths []string
	// DataDir and BackupDir are the node's own folders, or "".
	DataDir, BackupDir string
	// Survey has the survey run even on a node that accepts no deploys.
	Survey bool
}

// Folder is a node's working directory, with the releases in it. Its methods are safe for concurrent use.
type Folder struct {
	o      Options
	worker worker.Options
	unlock func() error // ends the lock on the working directory

	installer   *releases.Installer
	replication *files.Keeper
	survey      *survey.Survey
	surveying   chan struct{} // has an element during updateSurvey, so that calls take turns

	mu    sync.Mutex // is held while files are moved or listed, and guards what follows
	mover *botfiles.Mover
	runs  []*run        // those that have the bot's files; none on a node that accepts no deploys
	ended chan struct{} // is closed and replaced when one of runs has ended
	// overlap is Place.Overlap of the program that has started when none was running. It has decided whether files were
	// moved, so it holds until all programs have ended, even if the bot's setting changes.
	overlap bool
}

// New takes charge of a worker's folder. It makes itself the worker's Keeper, and adds to the worker's Settings what
// the cluster has to know of the folder. The worker needs a Logger.
func New(o Options, w *worker.Options) (f *Folder, err error) {
	f = &Folder{o: o, unlock: func() error { return nil }, ended: make(chan struct{})}
	f.surveying = make(chan struct{}, 1)
	if len(o.Files) > 0 {
		if f.unlock, err = files.LockHome(w.Dir); err != nil {
			return nil, err
		}
	}
	limits := files.Limits(cmp.Or(w.Dir, worker.WorkingDir()), o.PrivatePaths...)
	w.Settings.NoFiles = limits.Unable
	w.Settings.PrivatePaths = limits.Private
	w.Settings.Files = o.Files.Names()
	w.Settings.HasFiles = o.Files.HasFiles(w.Dir)
	f.worker = *w
	w.Keeper = f

	f.installer = releases.New(releases.Options{Cluster: o.Cluster, Worker: f.worker, Refusal: f.refusal})
	f.mover = botfiles.New(botfiles.Options{
		Cluster: o.Cluster, Settings: w.Settings, Home: w.Dir, Store: f.installer.Dir(), Logger: w.Logger,
		Own: append([]string{o.DataDir, o.BackupDir}, o.PrivatePaths...),
	})
	f.replication = files.New(files.Options{
		Cluster: o.Cluster, Bot: w.Settings.Bot, Home: w.Dir, Paths: o.Files, Private: o.PrivatePaths,
		Logger: w.Logger.With(zap.String("bot", w.Settings.Bot)), MajorityStops: o.MajorityStops,
	})
	f.survey = survey.New(survey.Options{
		Cluster: o.Cluster, Settings: w.Settings, Home: w.Dir, DataDir: o.DataDir, BackupDir: o.BackupDir,
		Logger: w.Logger, MajorityStops: o.MajorityStops,
	})

	// A crash may have left the bot's files in a release, even if the node no longer accepts deploys.
	f.mover.BringHome()
	return f, nil
}

func (f *Folder) acceptsDeploys() bool { return f.worker.Settings.AcceptsDeploys }

// Run does the work in the background, until ctx ends. It returns when no process of an install is left.
func (f *Folder) Run(ctx context.Context) {
	var loops sync.WaitGroup
	defer loops.Wait()
	loops.Go(func() {
		f.expireAside(time.Now())
		pause.Every(ctx, asideInterval, f.expireAside)
	})
	loops.Go(func() { pause.Every(ctx, asideInterval, func(time.Time) { f.refresh(ctx) }) })
	if f.acceptsDeploys() {
		loops.Go(func() { f.installer.Run(ctx) })
		loops.Go(func() { pause.Every(ctx, linkInterval, func(time.Time) { f.checkLinks() }) })
	}
	if f.isSurveyed() {
		loops.Go(func() { pause.Every(ctx, survey.Interval, func(time.Time) { f.updateSurvey(ctx, false) }) })
	}
}

func (f *Folder) isSurveyed() bool { return f.acceptsDeploys() || f.o.Survey }

func (f *Folder) checkLinks() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mover.TakeEdits()
	f.mover.UpdateLinks()
}

// updateSurvey reports the files that nothing replicates, and has them replicated if that is possible.
func (f *Folder) updateSurvey(ctx context.Context, atAnEnd bool) {
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	select {
	case f.surveying <- struct{}{}:
		defer func() { <-f.surveying }()
	case <-ctx.Done():
		return
	}
	if hasLooked := f.report(ctx, atAnEnd); !hasLooked || f.mayRunTwoReleases() {
		return
	}
	// The next look tries again. Until then the status names the files, and the worker stays on this node.
	if err := f.replication.Adopt(ctx, f.survey.Replicable()); err != nil {
		f.worker.Logger.Debug("can't begin to replicate the bot's state files", zap.Error(err))
	}
	f.report(ctx, false) // a look is due if the paths have changed
}

// report looks at the folder if that is due, and tells the cluster what it doesn't know yet.
func (f *Folder) report(ctx context.Context, atAnEnd bool) (hasLooked bool) {
	isDue := f.survey.IsDue(atAnEnd)
	if isDue {
		f.survey.Look(f.written())
	}
	f.survey.Report(ctx)
	return isDue
}

// mayRunTwoReleases reports whether a program of another release may start beside those that run. It would need links
// to the replicated paths, and those are made only for the paths of a start.
func (f *Folder) mayRunTwoReleases() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.ContainsFunc(f.runs, func(r *run) bool { return f.releasesMayMeet(r.at) })
}

// written returns the files that the bot has written in releases on this node.
func (f *Folder) written() []string {
	if !f.acceptsDeploys() {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	_ = f.mover.Adopt(f.installer.Served()) // the bot's next start meets the error too, and reports it
	return f.mover.Written()
}

// Locate points a place at the folder of its release, without starting anything there. It returns false if the release
// isn't installed.
func (f *Folder) Locate(at *worker.Place) bool { return f.acceptsDeploys() && f.installer.Locate(at) }

// Commit returns when all that the worker has written to its replicated paths before the call is committed, or when the
// cluster has recorded that the files are unreplicated.
func (f *Folder) Commit(ctx context.Context) error { return f.replication.Commit(ctx) }

// NoteWritten takes a state file outside of the folder, which the worker's add-on has reported.
func (f *Folder) NoteWritten(path string) { f.survey.NoteWritten(path) }

// Close stops the replication, and gives up the folder. No call of Open may be running, or follow.
func (f *Folder) Close() error {
	f.survey.Close()
	return errors.Join(f.replication.Close(), f.unlock())
}
