package botfiles

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// This file gives the home links to what is new in a release while the bot runs: the journals of its databases, and the
// files and folders that it has created. So a copy that the owner takes from the home has all of the bot's data.
//
// These new links are only for the owner. All of them are removed before any file is moved, so that the code that moves
// files never meets one.

const (
	// quietTime is how long a folder has to be unchanged before its time of modification is trusted to show the next
	// change. Some file systems count whole seconds.
	quietTime = time.Second
	// foldersPerCall bounds the work of UpdateLinks in a large release, whose folders without links take turns.
	foldersPerCall = 100
)

// linker keeps the home's links to one release up to date.
type linker struct {
	*Mover
	visit *visit
	moved written
	// folders are those whose entries are linked one by one, and order has their names as they were found.
	folders map[string]*linkedFolder
	order   []string
	calls   int
}

// linkedFolder is what a linker remembers of a folder.
type linkedFolder struct {
	mayHaveLinks bool
	// The folder needn't be read while it has these times in the release and in the home. They are zero if it must.
	usedTime, homeTime time.Time
}

// UpdateLinks gives the home a link to each new file of the running bot, and removes the links to files that are gone.
// What fails is tried again at the next call.
func (m *Mover) UpdateLinks() {
	if len(m.running) == 0 || m.running[m.home] > 0 {
		return
	}
	if m.linkers == nil {
		visits, _ := m.visits() // the bot's next start meets the error too, and reports it
		for _, v := range visits {
			m.linkers = append(m.linkers, m.newLinker(v))
		}
	}
	a := m.newAside("they aren't the journals of the database that the bot uses")
	defer a.report()
	for _, l := range m.linkers {
		l.update(a)
	}
}

// linkJournals links the journals that have come into a release with their databases. The copy of a database would
// otherwise lack its WAL until the first UpdateLinks.
func (m *Mover) linkJournals(v *visit) {
	for _, name := range v.Moved {
		for _, journal := range fileset.Journals(name) {
			if exists(filepath.Join(v.dir, journal)) {
				_ = addLink(m.wayTo(v.dir, journal), filepath.Join(m.home, journal)) // UpdateLinks tries again
			}
		}
	}
}

// removeNewLinks leaves the home only its links to the files that were moved.
func (m *Mover) removeNewLinks(visits []*visit) (err error) {
	m.linkers = nil
	for _, v := range visits {
		l := m.newLinker(v)
		for _, folder := range l.order {
			err = errors.Join(err, l.removeNewLinksIn(folder))
		}
	}
	return err
}

// newLinker returns a linker that knows the folders in which the home may have links already.
func (m *Mover) newLinker(v *visit) *linker {
	l := &linker{Mover: m, visit: v, moved: listOf(v.Moved), folders: make(map[string]*linkedFolder)}
	l.add(".").mayHaveLinks = true
	for _, name := range v.Moved {
		l.add(path.Dir(name)).mayHaveLinks = true
	}
	for _, folder := range v.LinkedIn {
		l.add(folder).mayHaveLinks = true
	}
	return l
}

func (l *linker) add(folder string) *linkedFolder {
	if l.folders[folder] == nil {
		l.folders[folder] = new(linkedFolder)
		l.order = append(l.order, folder)
	}
	return l.folders[folder]
}

func (l *linker) removeNewLinksIn(folder string) error {
	p, err := l.list(folder)
	for _, name := range slices.Sorted(maps.Keys(p.inHome)) { // a database loses its link before its journals do
		if _, wasMoved := l.moved[name]; !wasMoved && p.hasLink(name) {
			err = errors.Join(err, remove(p.home(name)))
		}
	}
	return err
}

func (l *linker) update(a *aside) {
	l.calls++
	turns := 1 + len(l.order)/foldersPerCall
	for i := 0; i < len(l.order); i++ { // the list grows meanwhile
		folder := l.order[i]
		f := l.folders[folder]
		if !f.mayHaveLinks && (i+l.calls)%turns != 0 {
			continue
		}
		usedTime := modified(filepath.Join(l.visit.dir, folder))
		homeTime := modified(filepath.Join(l.home, folder))
		if !f.usedTime.IsZero() && usedTime.Equal(f.usedTime) && homeTime.Equal(f.homeTime) {
			continue
		}
		isQuiet := time.Since(usedTime) > quietTime
		homeIsQuiet := time.Since(homeTime) > quietTime
		f.usedTime = time.Time{}
		if l.updateFolder(folder, isQuiet, a) == nil && isQuiet && homeIsQuiet {
			f.usedTime = usedTime
			f.homeTime = homeTime
		}
	}
}

// modified returns when an entry of a folder was last created or removed. For a missing folder that is long ago.
func modified(folder string) time.Time {
	info, err := os.Stat(folder)
	if err != nil {
		return time.Unix(0, 0)
	}
	return info.ModTime()
}

// updateFolder makes the home's links in one folder fit the release. isQuiet says that the release's folder has had the
// same entries for quietTime.
func (l *linker) updateFolder(folder string, isQuiet bool, a *aside) error {
	p, err := l.list(folder)
	if err != nil {
		return err
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(p.inHome)), maps.Keys(p.inRelease))
	slices.Sort(names) // so a database comes before its journals
	for _, name := range slices.Compact(names) {
		if database, ok := p.databaseOf(name); ok {
			err = errors.Join(err, l.updateJournal(p, name, database, isQuiet, a))
		} else {
			err = errors.Join(err, l.updateFile(p, name))
		}
	}
	return err
}

// updateJournal sees to it that the link to a database has links to that database's journals beside it, and no others.
func (l *linker) updateJournal(p folderPair, name, database string, isQuiet bool, a *aside) error {
	isLinked := p.hasLink(database)
	isWanted := isLinked && p.inRelease[database] != nil && p.inRelease[name] != nil
	switch {
	case p.hasLink(name) && !isWanted:
		return remove(p.home(name))
	case isLinked && p.inHome[name] != nil && p.inHome[name].Type().IsRegular():
		// SQLite would apply this file to a copy of the database, and damage that.
		if err := a.take(p.home(name), name); err != nil {
			return err
		}
	case p.inHome[name] != nil:
		return nil
	}
	// Most rollback journals last for milliseconds. The link to one would lead nowhere, and make copies fail.
	mayBeBrief := strings.HasSuffix(name, "-journal") && !isQuiet
	if !isWanted || mayBeBrief {
		return nil
	}
	return l.link(p, name)
}

// updateFile adds or removes the link to a file or a folder, or notes a folder whose entries are linked one by one.
func (l *linker) updateFile(p folderPair, name string) error {
	v := l.visit
	entry := p.inRelease[name]
	if entry == nil {
		// The link of a replicated path stays, so that a file which the owner writes there reaches the bot.
		if p.hasLink(name) && !slices.Contains(v.Replicated, name) {
			return remove(p.home(name))
		}
		return nil
	}
	_, wasMoved := l.moved[name]
	homeHasIt := p.inHome[name] != nil
	if homeHasIt && (wasMoved || !entry.IsDir() || p.hasLink(name)) {
		return nil
	}
	info, err := entry.Info()
	switch {
	case err != nil:
		return unlessMissing(err)
	case wasMoved && !l.isOurLink(v, name):
	case l.staysInRelease(v, name, info), l.isOwn(filepath.Join(l.home, name)):
		return nil
	// Through a link to a whole folder of code, the owner's work in the home would change the running release.
	case info.IsDir() && (homeHasIt || v.contents.has(name) || filekind.IsFolder(name, filekind.BuildFolder)):
		l.add(name)
		return nil
	}
	return l.link(p, name)
}

// link adds a link to the home. Its folder is recorded first, so that the link is found after a crash.
func (l *linker) link(p folderPair, name string) error {
	if f := l.folders[path.Dir(name)]; !f.mayHaveLinks {
		v, err := loadVisit(l.visit.dir) // the record may have changed since the linker read it
		if err != nil {
			return err
		}
		v.LinkedIn = append(v.LinkedIn, path.Dir(name))
		if err := v.save(); err != nil {
			return err
		}
		f.mayHaveLinks = true
	}
	return addLink(p.way(name), p.home(name))
}

// folderPair is a listing of one folder in the home and in a release. Its methods take the names of the entries.
type folderPair struct {
	homeDir, usedDir  string // locations without links
	inHome, inRelease map[string]fs.DirEntry
}

// list reads a folder in the home and in the release. The result is empty if the home's folder leads into a release.
func (l *linker) list(folder string) (p folderPair, err error) {
	p = folderPair{homeDir: l.inHome(folder), usedDir: filepath.Join(l.visit.dir, folder)}
	if fileset.Within(p.homeDir, l.store) {
		return p, nil
	}
	var homeErr error
	p.inHome, homeErr = entriesOf(p.homeDir, folder)
	if isFolder(p.usedDir) {
		p.inRelease, err = entriesOf(p.usedDir, folder)
	}
	return p, errors.Join(homeErr, err)
}

// inHome returns the location of a folder of the home, which may be missing, or behind a link of the owner's.
func (m *Mover) inHome(folder string) string {
	if folder == "." {
		return m.home
	}
	return resolve(filepath.Join(m.inHome(path.Dir(folder)), path.Base(folder)))
}

// entriesOf returns the entries of the folder at a location, by their names.
func entriesOf(at, folder string) (map[string]fs.DirEntry, error) {
	entries, err := os.ReadDir(at)
	all := make(map[string]fs.DirEntry, len(entries))
	for _, e := range entries {
		all[path.Join(folder, e.Name())] = e
	}
	if errors.Is(err, fs.ErrPermission) { // an unreadable folder mustn't keep the bot from starting
		return all, nil
	}
	return all, unlessMissing(err)
}

func (p folderPair) home(name string) string { return filepath.Join(p.homeDir, path.Base(name)) }

// way is wayTo for a folder that may be behind a link of the owner's.
func (p folderPair) way(name string) string {
	way, _ := filepath.Rel(p.homeDir, filepath.Join(p.usedDir, path.Base(name))) // both are absolute
	return way
}

// hasLink reports whether the home now has the link that leads to the same name in the release.
func (p folderPair) hasLink(name string) bool {
	wasReal := p.inHome[name] != nil && p.inHome[name].Type() != fs.ModeSymlink
	return !wasReal && isLinkTo(p.home(name), p.way(name))
}

// databaseOf returns the database of which a name is a journal, if the home or the release has that database.
func (p folderPair) databaseOf(name string) (string, bool) {
	for _, suffix := range fileset.Journals("") {
		if database, found := strings.CutSuffix(name, suffix); found {
			return database, p.inHome[database] != nil || p.inRelease[database] != nil
		}
	}
	return "", false
}
