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
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/files"
	"github.com/botnode/botnode/worker/link"
)

// Options configure a Mover. All are required.
type Options struct {
	Cluster  worker.Cluster
	Settings link.Settings
	// Home is the node's working directory, and Store the directory with this node's releases.
	Home, Store string
	// Own are the node's own files and folders, such as its data directory, or "". They are never moved.
	Own    []string
	Logger *zap.Logger
}

// Start is what the caller of Enter knows of a program's start.
type Start struct {
	// SeenWriting are files in the home that the bot was seen to write while it ran there.
	SeenWriting []string
	// IsAlone says that no program of another release will run beside this one.
	IsAlone bool
}

// start is all that is known of a program's start.
type start struct {
	Start
	// replicated are the paths whose files the cluster replicates, and added those of them that it has no files for
	// yet.
	replicated, added []string
	// replacesFiles says that the release was deployed with --leave-files: where it has changed a file that the bot has
	// changed too, the release's version counts.
	replacesFiles bool
	// exclusive says that no other copy (run of the bot's program) runs beside this one, so that files may be moved.
	exclusive bool
}

// Mover moves the files of one node's bot. It isn't safe for concurrent use, and its caller decides which programs may
// run at once.
type Mover struct {
	o     Options
	store string

	home    string              // without links
	running map[string]int      // how many programs run in each folder, which may be the home
	moved   map[string][]string // the replicated paths that were moved into each of those folders
	linkers []*linker           // one for each visit; nil when files have been moved since the last UpdateLinks
}

// New returns a mover, which touches nothing yet.
func New(o Options) *Mover {
	o.Own = slices.DeleteFunc(slices.Clone(o.Own), func(dir string) bool { return dir == "" })
	for i, dir := range o.Own {
		o.Own[i] = resolve(dir)
	}
	return &Mover{
		o: o, home: resolve(o.Home), store: o.Store,
		running: make(map[string]int), moved: make(map[string][]string),
	}
}

// Enter gives the program that is about to start at a place the bot's files, and sets the place's field Moved.
func (m *Mover) Enter(at *worker.Place, s Start) error {
	if err := m.followHome(); err != nil {
		return fmt.Errorf("can't move them back to %s: %w", m.home, err)
	}
	dir := m.dirOf(at)
	if err := m.prepare(dir, at, s); err != nil {
		m.BringHome()
		return err
	}
	m.running[dir]++
	m.moved[dir] = at.Moved
	return nil
}

// Leave notes that the program of a place has ended. Its files stay where they are until BringHome.
func (m *Mover) Leave(at *worker.Place) {
	dir := m.dirOf(at)
	m.running[dir]--
	if m.running[dir] == 0 {
		delete(m.running, dir)
		delete(m.moved, dir)
	}
}

// BringHome moves the bot's files out of each release in which no program runs, also those that a crash of the node has
// left there. It logs a failure.
func (m *Mover) BringHome() {
	if err := m.leaveUnused(); err != nil {
		m.o.Logger.Warn("can't move the bot's files back to the working directory; the next start tries again",
			zap.String("code", "files_not_closed"), zap.Error(err))
	}
}

// dirOf returns the folder in which the program of a place runs.
func (m *Mover) dirOf(at *worker.Place) string {
	if at.Release == 0 {
		return m.home
	}
	return at.Dir
}

// followHome changes to the folder that the working directory leads to now, if that is a link which has been pointed
// elsewhere. The replication and release 0 follow it too. The files of the last copy go back to where they came from.
func (m *Mover) followHome() error {
	home := resolve(m.o.Home)
	if home == m.home || len(m.running) > 0 {
		return nil
	}
	if err := m.leaveUnused(); err != nil {
		return err
	}
	m.home = home
	return nil
}

// prepare brings home what earlier copies have left in releases, and then puts the bot's files into dir.
func (m *Mover) prepare(dir string, at *worker.Place, s Start) (err error) {
	if err := m.dropKeptLinks(dir); err != nil {
		return err
	}
	if err := m.leaveUnused(); err != nil {
		return err
	}
	for _, name := range slices.Concat(at.Files, children(m.home, "")) {
		m.removeDeadLink(name)
	}
	if dir != m.home && m.running[dir] > 0 {
		at.Moved = m.moved[dir]
		return nil
	}
	visits, err := m.visits()
	if err != nil {
		return err
	}
	if err := m.removeNewLinks(visits); err != nil {
		return err
	}
	if dir == m.home {
		return remove(filepath.Join(m.store, comparedFile))
	}
	at.Moved, err = m.enter(dir, m.describe(at, s))
	return err
}

// dropKeptLinks lets all releases but the one in dir give up their links, since the bot goes on in dir.
func (m *Mover) dropKeptLinks(dir string) error {
	visits, err := m.visits()
	for _, v := range visits {
		if v.KeepsLinks && v.dir != dir {
			v.KeepsLinks = false
			err = errors.Join(err, v.save())
		}
	}
	return err
}

// describe adds what the cluster knows of a start.
func (m *Mover) describe(at *worker.Place, given Start) start {
	s := start{Start: given, replicated: at.Files}
	m.o.Cluster.View(func(state *fsm.State) {
		b := state.Bot(m.o.Settings.Bot)
		if b == nil {
			return
		}
		release, _ := b.Releases.Get(at.Release)
		s.replacesFiles = release.LeavesFiles
		isKnown := func(name string) bool { return fileset.Covers(b.Files.Paths, name) }
		s.added = slices.DeleteFunc(slices.Clone(s.replicated), isKnown)
		s.exclusive = s.IsAlone
	})
	return s
}

// replicated returns the paths whose files the cluster replicates.
func (m *Mover) replicated() []string { return worker.ReplicatedPaths(m.o.Cluster, &m.o.Settings) }

// leaveUnused brings the bot's files home from each release in which no copy runs.
func (m *Mover) leaveUnused() error {
	visits, err := m.visits()
	if err != nil {
		return err
	}
	for i, v := range visits {
		if m.running[v.dir] > 0 {
			continue
		}
		if err := m.removeNewLinks(visits); err != nil {
			return err
		}
		others := slices.Delete(slices.Clone(visits), i, i+1)
		if err := m.leave(v, others); err != nil {
			return err
		}
	}
	return nil
}

// TakeEdits passes an edit of a replicated file on to the running bot. Programs such as `sed -i` and rsync replace the
// home's link with a new file, which the bot would otherwise see only after its end.
func (m *Mover) TakeEdits() {
	a := m.newAside("they were replaced in the working directory")
	defer a.report()
	for dir, names := range m.moved {
		for _, name := range names {
			// After a failure, leave decides between the two versions.
			if m.isEdited(name, filepath.Join(dir, name)) && m.takeEdit(dir, name, a) == nil {
				_ = putLink(m.wayTo(dir, name), filepath.Join(m.home, name))
			}
		}
	}
}

// takeEdit moves a file from the home into the release in dir, and the release's version aside. Each version of a
// database keeps its own journals.
func (m *Mover) takeEdit(dir, name string, a *aside) error {
	home := filepath.Join(m.home, name)
	used := filepath.Join(dir, name)
	for _, journal := range fileset.Journals(name) {
		if at := filepath.Join(m.home, journal); isLinkTo(at, m.wayTo(dir, journal)) {
			if err := remove(at); err != nil {
				return err
			}
		}
	}
	if slices.ContainsFunc(slices.Concat(fileset.Journals(home), fileset.Journals(used)), exists) {
		if err := a.take(used, name); err != nil {
			return err
		}
		return withJournals(home, used, files.Move)
	}
	if err := exchange(home, used); err != nil {
		return err
	}
	return a.take(home, name)
}
