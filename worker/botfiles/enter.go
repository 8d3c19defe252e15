package botfiles

import (
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker/files"
)

// enter puts the bot's files into the release that is installed in dir. They are moved if the copy is exclusive, and
// linked otherwise. It returns the replicated paths that it has moved; worker/files links the others.
func (m *Mover) enter(dir string, start start) (moved []string, err error) {
	others, err := m.visits()
	if err != nil {
		return nil, err
	}
	v, err := loadVisit(dir)
	if err != nil {
		return nil, err
	}
	v.Replicated = start.replicated
	v.Exclusive = start.exclusive
	v.KeepsLinks = false
	v.RanAtHomeSince = false
	// The release may still have links for paths that are no longer replicated, and they would lead into the home.
	if err := m.removeLinks(v); err != nil {
		return nil, err
	}
	v.Home = m.home
	w, err := m.updateWritten(v, start)
	if err != nil {
		return nil, err
	}
	chosen := slices.DeleteFunc((&chooser{m, v, w}).choose(), m.removeDeadLink)
	v.Moved = nil
	v.Linked = nil
	for _, name := range slices.Concat(start.replicated, chosen) {
		isReplicated := slices.Contains(start.replicated, name)
		switch {
		case !m.isPristine(v, name):
			continue // the release has the bot's newest version already, which an overlap or a crash has left there
		case start.exclusive && m.mayMove(name, w):
			v.Moved = append(v.Moved, name)
		case !isReplicated:
			v.Linked = append(v.Linked, name)
		}
	}
	if v.Began.IsZero() {
		v.Began = time.Now()
	}
	if err := v.save(); err != nil {
		return nil, err
	}
	if err := m.moveAllIn(v); err != nil {
		return nil, err
	}
	m.linkJournals(v)
	for _, name := range v.Linked {
		if err := m.replaceWithLink(v, name, filepath.Join(m.home, name)); err != nil {
			return nil, err
		}
	}
	isLinked := func(name string) bool { return !slices.Contains(v.Moved, name) }
	return slices.DeleteFunc(slices.Clone(start.replicated), isLinked), m.linkToOthers(v, others)
}

// mayMove reports whether a file or a folder may leave the home. One that the owner reaches through a link of his own
// is meant to be where that link leads. And in a home without the bot's code, a file that the bot isn't known to have
// written may belong to something else. So may a hidden folder in any home.
func (m *Mover) mayMove(name string, w written) bool {
	for above := name; above != "."; above = filepath.Dir(above) {
		if at := filepath.Join(m.home, above); exists(at) && !isReal(at) {
			return false
		}
	}
	mayBeAnothers := m.o.Settings.NeedsRelease || mayBeATools(filepath.Join(m.home, name))
	return !mayBeAnothers || w.covers(name)
}

// moveAllIn moves the files of a visit into its release. What the file system refuses to move is linked instead.
func (m *Mover) moveAllIn(v *visit) error {
	var moved []string
	for _, name := range v.Moved {
		done, err := m.moveIn(v, name)
		switch {
		case err != nil:
			return err
		case done:
			moved = append(moved, name)
		case !slices.Contains(v.Replicated, name):
			v.Linked = append(v.Linked, name)
		}
	}
	if len(moved) == len(v.Moved) {
		return nil
	}
	v.Moved = moved
	return v.save()
}

// moveIn moves one file or folder from the home into a release, and leaves a link to it. The release first gets that
// link, and one system call then exchanges it with the file. So a crash finds the file whole, at one of the two
// locations.
func (m *Mover) moveIn(v *visit, name string) (done bool, err error) {
	home := filepath.Join(m.home, name)
	used := filepath.Join(v.dir, name)
	way := m.wayTo(v.dir, name)
	if err := m.replaceWithLink(v, name, way); err != nil {
		return false, err
	}
	if !exists(home) { // a replicated path that has no file yet
		if err := remove(used); err != nil {
			return false, err
		}
		return putLink(way, home) == nil, nil
	}
	if withJournals(home, used, exchange) != nil && isLinkTo(used, way) {
		return false, putLink(home, used)
	}
	return true, nil
}

// replaceWithLink puts a link into a release, in the place of what the install has left there.
func (m *Mover) replaceWithLink(v *visit, name, target string) error {
	at := filepath.Join(v.dir, name)
	if isFolder(at) {
		if err := remove(at); err != nil {
			return err
		}
	}
	return putLink(target, at)
}

// linkToOthers gives a release links to the files that the bot has written in other releases, and that couldn't be
// brought home, since a copy is still running.
func (m *Mover) linkToOthers(v *visit, others []*visit) error {
	for _, other := range others {
		if other.dir == v.dir {
			continue
		}
		for _, name := range m.newIn(other, "") {
			// A folder that both releases have can't be a link, so there the files are linked one by one.
			err := walk(other.dir, name, func(name string, info fs.FileInfo) error {
				if info.IsDir() && isFolder(filepath.Join(v.dir, name)) {
					return nil
				}
				var err error
				if target := filepath.Join(other.dir, name); m.isPristine(v, name) && !isJournal(target) {
					err = putLink(target, filepath.Join(v.dir, name))
				}
				if err == nil && info.IsDir() {
					return fs.SkipDir
				}
				return err
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// updateWritten brings the list of the bot's files up to date for a start in a release. It also takes the files home
// whose version in the release is to count from now on.
func (m *Mover) updateWritten(v *visit, start start) (written, error) {
	w, err := m.loadWritten()
	if err != nil {
		return nil, err
	}
	before := maps.Clone(w)
	maps.DeleteFunc(w, func(name, _ string) bool { return !exists(filepath.Join(m.home, name)) })
	if err := m.findLocalChanges(v, w, start.SeenWriting); err != nil {
		return nil, err
	}
	m.findEarlierFiles(v, w)
	a := m.newAside("the release's version counts from now on")
	defer a.report()
	for _, name := range slices.Sorted(maps.Keys(v.contents)) {
		sum := v.contents[name].Sum
		isTheBots := w.covers(name) && exists(filepath.Join(m.home, name))
		// A path that the cluster is about to replicate begins with the files that the bot has been using.
		beginsReplication := fileset.Covers(start.added, name) && !isTheBots
		isContested := isTheBots && sum != "" && !fileset.Covers(start.replicated, name)
		releaseReplacesIt := isContested && start.replacesFiles && w[name] != sum
		if beginsReplication || releaseReplacesIt {
			if err := m.takeFromRelease(v, name, a); err != nil {
				return nil, err
			}
		}
		if isContested {
			w[name] = sum
		}
	}
	// A path stays the bot's when it is no longer replicated.
	for _, name := range start.replicated {
		w[name] = ""
	}
	if !maps.Equal(w, before) {
		if err := save(m.store, writtenFile, w); err != nil {
			return nil, err
		}
	}
	return w, m.markCompared()
}

// takeFromRelease makes a release's version of a file the bot's, by moving it home.
func (m *Mover) takeFromRelease(v *visit, name string, a *aside) error {
	home := filepath.Join(m.home, name)
	used := filepath.Join(v.dir, name)
	if !isReal(used) || isFolder(used) {
		return nil
	}
	if sum := sumOf(used); sum != "" && sum == sumOf(home) {
		return nil
	}
	if exists(home) {
		if err := a.take(home, name); err != nil {
			return err
		}
	}
	if err := m.makeFolderFor(name, a); err != nil {
		return err
	}
	return withJournals(used, home, files.Move)
}
