// Package botfiles (not public API) takes a bot's own files from one release to the next, as they would stay in place
// during a `git pull`. A release is a deployed version of the bot's code, and has a folder of its own.
//
// The bot's files rest in the node's working directory, called the home. Just before the program starts in a release's
// folder, they are moved there, and the home gets symbolic links to them. When the program has ended, they are moved
// back, together with all that it has newly written. Where files can't be moved, as when two processes overlap, the
// release's folder gets the links instead. docs/design/releases.md explains the design.
//
// In this package a name is a path relative to the home or to a release's folder, and a location is an absolute path.
package botfiles

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/fileset"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/link"
)

// editInterval is how often a running bot's replicated files are checked for an edit in the home.
const editInterval = time.Second

// Options configure a Keeper. All are required, but Recover needs only Home, Store and Logger.
type Options struct {
	Cluster  worker.Cluster
	Settings link.Settings
	// Home is the node's working directory, and Store the directory with this node's releases.
	Home, Store string
	// Own are the node's own files and folders, such as its data directory, or "". They are never moved.
	Own []string
	// Served returns the folders of the releases that have served. Version 0.2b has left the bot's files in them.
	Served func() []string
	// AwaitReplication returns when the replication reads no more files of copies that have ended.
	AwaitReplication func(context.Context) error
	// SeenWriting returns files in the home that the bot was seen to write while it ran there. It may wait for
	// a call of Written.
	SeenWriting func() []string
	Logger      *zap.Logger
}

// start is what the cluster knows of a copy's start.
type start struct {
	// replicated are the paths whose files the cluster replicates, and added those of them that it has no files for
	// yet.
	replicated, added []string
	// replacesFiles says that the release was deployed with --leave-files: where it has changed a file that the bot has
	// changed too, the release's version counts.
	replacesFiles bool
	// seenWriting is the result of Options.SeenWriting.
	seenWriting []string
	// rulesAreHeld says that the node may go back to a version that doesn't know where moved files are.
	rulesAreHeld bool
	// exclusive says that no other copy (run of the bot's program) runs beside this one, so that files may be moved.
	exclusive bool
}

// Keeper moves the files of one node's bot. Its methods are safe for concurrent use.
type Keeper struct {
	o     Options
	store string

	mu      sync.Mutex          // is held while files are moved or listed, and guards what follows
	home    string              // without links
	running map[string]int      // how many copies and execs run in each folder, which may be the home
	execs   map[string]int      // how many of those are execs, which are commands of an operator
	moved   map[string][]string // the replicated paths that were moved into each of those folders
	closed  chan struct{}       // is closed and replaced when a copy has ended
}

var _ worker.Keeper = (*Keeper)(nil)

// New returns a keeper, which touches nothing yet.
func New(o Options) *Keeper {
	o.Own = slices.DeleteFunc(slices.Clone(o.Own), func(dir string) bool { return dir == "" })
	for i, dir := range o.Own {
		o.Own[i] = resolve(dir)
	}
	return &Keeper{
		o: o, home: resolve(o.Home), store: o.Store,
		closed:  make(chan struct{}),
		running: make(map[string]int), execs: make(map[string]int), moved: make(map[string][]string),
	}
}

// Recover brings home the files that a crash of the node has left in releases. It is called at the node's start, before
// any release is installed or deleted.
func (k *Keeper) Recover() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.warnIfFailed(k.leaveUnused())
}

// Open implements worker.Keeper. It gives the copy that is about to start the bot's files.
func (k *Keeper) Open(ctx context.Context, at *worker.Place) (worker.Run, error) {
	seenWriting := k.o.SeenWriting() // before the lock is taken, which Written needs
	if err := k.lockForStart(ctx, at); err != nil {
		return nil, err
	}
	defer k.mu.Unlock()
	if err := k.followHome(); err != nil {
		return nil, fmt.Errorf("can't move the bot's files back to %s: %w", k.home, err)
	}
	r := &run{keeper: k, dir: k.dirOf(at), isExec: at.IsExec, stopWatching: func() {}}
	if err := k.prepare(r.dir, at, seenWriting); err != nil {
		k.warnIfFailed(k.leaveUnused())
		return nil, fmt.Errorf("can't give release %d the bot's files: %w", at.Release, err)
	}
	k.running[r.dir]++
	k.moved[r.dir] = at.Moved
	if r.isExec {
		k.execs[r.dir]++
	}
	if len(at.Moved) > 0 {
		r.watchEdits(at.Moved)
	}
	return r, nil
}

// dirOf returns the folder in which the program of a place runs.
func (k *Keeper) dirOf(at *worker.Place) string {
	if at.Release == 0 {
		return k.home
	}
	return at.Dir
}

// mayJoin reports whether a program may start beside those that are running. Unless releases may meet, it may if all of
// them are in its own folder, and no two copies meet there that aren't parts.
func (k *Keeper) mayJoin(at *worker.Place) bool {
	dir := k.dirOf(at)
	allAreThere := len(k.running) == 1 && k.running[dir] > 0
	copiesMeet := !at.IsExec && at.Part == nil && k.running[dir] > k.execs[dir]
	sharesFolder := allAreThere && !copiesMeet
	return k.releasesMayMeet(at) || sharesFolder
}

// releasesMayMeet reports whether a program of another release may run on this node beside the one of a place. Parts
// are deployed one after the other, unless they have replicated files.
func (k *Keeper) releasesMayMeet(at *worker.Place) bool {
	isSpread := at.Part != nil || at.Spreads
	return k.o.Settings.Overlap || (isSpread && len(at.Files) == 0)
}

// lockForStart takes the lock when files may be moved. A program that can't join the others first waits for their end.
// Unless another goes on running, the replication has to be finished with the files too.
func (k *Keeper) lockForStart(ctx context.Context, at *worker.Place) error {
	for {
		k.mu.Lock()
		if len(k.running) == 0 {
			err := k.o.AwaitReplication(ctx)
			if err != nil {
				k.mu.Unlock()
			}
			return err
		}
		if k.mayJoin(at) {
			return nil
		}
		closed := k.closed
		k.mu.Unlock()
		select {
		case <-closed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// followHome changes to the folder that the working directory leads to now, if that is a link which has been pointed
// elsewhere. The replication and release 0 follow it too. The files of the last copy go back to where they came from.
func (k *Keeper) followHome() error {
	home := resolve(k.o.Home)
	if home == k.home || len(k.running) > 0 {
		return nil
	}
	if err := k.leaveUnused(); err != nil {
		return err
	}
	k.home = home
	return nil
}

// prepare brings home what earlier copies have left in releases, and then puts the bot's files into dir.
func (k *Keeper) prepare(dir string, at *worker.Place, seenWriting []string) (err error) {
	if err := k.adoptOldReleases(append(k.o.Served(), dir)); err != nil {
		return err
	}
	if err := k.dropKeptLinks(dir); err != nil {
		return err
	}
	if err := k.leaveUnused(); err != nil {
		return err
	}
	for _, name := range slices.Concat(at.Files, children(k.home, "")) {
		k.removeDeadLink(name)
	}
	switch {
	case dir == k.home:
		return remove(filepath.Join(k.store, comparedFile))
	case k.running[dir] > 0:
		at.Moved = k.moved[dir]
		return nil
	}
	s := k.describe(at)
	s.seenWriting = seenWriting
	at.Moved, err = k.enter(dir, s)
	return err
}

// dropKeptLinks lets all releases but the one in dir give up their links, since the bot goes on in dir.
func (k *Keeper) dropKeptLinks(dir string) error {
	visits, err := k.visits()
	for _, v := range visits {
		if v.KeepsLinks && v.dir != dir {
			v.KeepsLinks = false
			err = errors.Join(err, v.save())
		}
	}
	return err
}

// describe returns what the cluster knows of the start of a copy.
func (k *Keeper) describe(at *worker.Place) start {
	s := start{replicated: at.Files}
	k.o.Cluster.View(func(state *fsm.State) {
		b := state.Bot(k.o.Settings.Bot)
		if b == nil {
			return
		}
		release, _ := b.Releases.Get(at.Release)
		s.replacesFiles = release.LeavesFiles
		isKnown := func(name string) bool { return fileset.Covers(b.Files.Paths, name) }
		s.added = slices.DeleteFunc(slices.Clone(s.replicated), isKnown)
		s.rulesAreHeld = state.Rules < fsm.RulesMovedFiles
		s.exclusive = !k.releasesMayMeet(at) && !s.rulesAreHeld
	})
	return s
}

// replicated returns the paths whose files the cluster replicates.
func (k *Keeper) replicated() []string { return worker.ReplicatedPaths(k.o.Cluster, &k.o.Settings) }

// leaveUnused brings the bot's files home from each release in which no copy runs.
func (k *Keeper) leaveUnused() error {
	visits, err := k.visits()
	if err != nil {
		return err
	}
	for i, v := range visits {
		if k.running[v.dir] > 0 {
			continue
		}
		others := slices.Delete(slices.Clone(visits), i, i+1)
		if err := k.leave(v, others); err != nil {
			return err
		}
	}
	return nil
}

func (k *Keeper) warnIfFailed(err error) {
	if err != nil {
		k.o.Logger.Warn("can't move the bot's files back to the working directory; the next start tries again",
			zap.String("code", "files_not_closed"), zap.Error(err))
	}
}

// run is one copy's use of the bot's files.
type run struct {
	keeper       *Keeper
	dir          string
	isExec       bool
	stopWatching func()
}

// Started implements worker.Run.
func (*run) Started(worker.Processes) {}

// Close implements worker.Run. If ctx ends while the replication still reads the files, they stay in the release until
// the next start of the bot or of the node.
func (r *run) Close(ctx context.Context, _ bool) {
	r.stopWatching()
	k := r.keeper
	k.mu.Lock()
	defer k.mu.Unlock()
	k.running[r.dir]--
	if r.isExec {
		k.execs[r.dir]--
	}
	if k.running[r.dir] == 0 {
		delete(k.running, r.dir)
		delete(k.execs, r.dir)
		delete(k.moved, r.dir)
	}
	close(k.closed)
	k.closed = make(chan struct{})
	if len(k.running) > 0 || k.o.AwaitReplication(ctx) == nil {
		k.warnIfFailed(k.leaveUnused())
	}
}

// watchEdits passes an edit of a replicated file on to the running bot. Programs such as `sed -i` and rsync replace the
// home's link with a new file, which the bot would otherwise see only after its end.
func (r *run) watchEdits(names []string) {
	k := r.keeper
	stop := make(chan struct{})
	var watching sync.WaitGroup
	watching.Go(func() {
		tick := time.NewTicker(editInterval)
		defer tick.Stop()
		for {
			select {
			case <-stop:
				return
			case <-tick.C:
				k.takeEdits(r.dir, names)
			}
		}
	})
	r.stopWatching = func() {
		close(stop)
		watching.Wait()
	}
}

func (k *Keeper) takeEdits(dir string, names []string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	a := k.newAside("they were replaced in the working directory")
	defer a.report()
	for _, name := range names {
		home := filepath.Join(k.home, name)
		used := filepath.Join(dir, name)
		// After a failure, leave decides between the two versions.
		if k.isEdited(name, used) && exchange(home, used) == nil && a.take(home, name) == nil {
			_ = putLink(k.wayTo(dir, name), home)
		}
	}
}
