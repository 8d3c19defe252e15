package botfiles

import (
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/storage/durable"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker/files"
)

// This file takes the bot's files out of a release's folder, back to the home, which is the node's working directory.
// That has two parts. What was moved into the release for the program's run is moved back, and what the program has
// newly written there is found and moved home too. A visit is the record of that run. In each function, home and used
// are the locations of one name in the home and in the release.

// leave brings the bot's files home from a release in which no copy runs. After a crash it can be repeated from the
// start. others are the other releases that have files of the bot, or links to them.
func (m *Mover) leave(v *visit, others []*visit) error {
	a := m.newAside("the working directory and the release each had a version")
	defer a.report()
	for _, name := range v.Moved {
		if err := m.moveBack(v, name, a); err != nil {
			return err
		}
	}

	// The list is saved first. A file that is in the home and not in the list would be taken for the owner's.
	found := m.newIn(v, "")
	before, err := m.noteWritten(v, found)
	if err != nil {
		return err
	}
	linked := listOf(v.Linked)
	isEmptied := true
	for _, name := range found {
		// A copy that overlaps may have the database open through a link, and SQLite stops writing if it is moved.
		if len(m.running) > 0 && hasDatabase(v.dir, name) {
			isEmptied = false
			continue
		}
		// The home's version is the bot's own, and not the owner's, if another copy has put it there during an overlap,
		// if this copy had a link to it, or if the bot has since run in the home.
		cameFromOverlap := !v.Exclusive && before.covers(name)
		homeIsTheBots := cameFromOverlap || linked.covers(name) || v.RanAtHomeSince
		if err := m.bringHome(v, name, homeIsTheBots, a); err != nil {
			return err
		}
		if err := m.redirect(others, v, name); err != nil {
			return err
		}
		if used := filepath.Join(v.dir, name); v.KeepsLinks && !exists(used) {
			if err := putLink(filepath.Join(m.home, name), used); err != nil {
				return err
			}
		}
	}
	if !isEmptied || v.KeepsLinks {
		return nil
	}
	if err := m.removeLinks(v); err != nil {
		return err
	}
	return durable.Remove(filepath.Dir(v.dir), visitFile)
}

// moveBack undoes moveIn, from whatever state the program, the owner or a crash has left. Afterwards the release has a
// link to the home.
func (m *Mover) moveBack(v *visit, name string, a *aside) (err error) {
	home := filepath.Join(m.home, name)
	used := filepath.Join(v.dir, name)
	homeHasOurLink := isLinkTo(home, m.wayTo(v.dir, name)) // the link that leads into the release
	switch {
	case !exists(used) || m.isBack(v, name):
		// The release has nothing to give back. Either the program has deleted the file, and the home's link leads
		// nowhere, or the file is in the home, because a crash came before its move in or after its move back.
		if homeHasOurLink {
			err = remove(home)
		}
		if err == nil && exists(home) {
			err = removeJournals(used)
		}
	case v.isJournalOfNewDatabase(name): // it goes home with that database
		if homeHasOurLink {
			return remove(home)
		}
		return nil
	case homeHasOurLink: // the usual case
		err = withJournals(used, home, moveOverLink)
	case exists(home) && m.isPristine(v, name):
		return nil // the move never began, so this is the release's own version
	default: // the home's link was deleted or replaced
		err = m.bringHome(v, name, false, a)
	}
	if err != nil {
		return err
	}
	return putLink(home, used)
}

// isJournalOfNewDatabase is for a file that was moved into a release by itself, as when the owner has deleted bot.db
// and left bot.db-wal. It reports whether the program has since created the database of that journal.
func (v *visit) isJournalOfNewDatabase(name string) bool {
	return slices.ContainsFunc(fileset.Journals(""), func(suffix string) bool {
		database, found := strings.CutSuffix(name, suffix)
		isNew := found && !v.contents.has(database) && isReal(filepath.Join(v.dir, database))
		return isNew && !slices.Contains(v.Replicated, name) && !filekind.Is(database, filekind.Code)
	})
}

// isBack reports whether a release has only a link in the place of a file, which is then in the home. That link leads
// to the home, or it is the one that belongs in the home, and has just changed places with the file or was about to.
func (m *Mover) isBack(v *visit, name string) bool {
	used := filepath.Join(v.dir, name)
	return isLinkTo(used, m.wayTo(v.dir, name)) || m.leadsHome(v, name)
}

// moveOverLink moves a file or a folder to a location that has a link.
func moveOverLink(from, to string) error {
	if exchange(from, to) == nil {
		return nil
	}
	if err := remove(to); err != nil {
		return err
	}
	return files.Move(from, to)
}

// newIn returns the files and folders in one folder of a release that the program has made or changed, and that belong
// in the home. Code that a start has built or changed stays in its release, and so does code that would replace the
// owner's.
func (m *Mover) newIn(v *visit, folder string) []string {
	w, _ := m.loadWritten() // without the list, less code is taken home
	names, _ := m.findNew(v, w, folder)
	return names
}

// findNew is newIn. all says that everything in the folder belongs in the home.
func (m *Mover) findNew(v *visit, w written, folder string) (names []string, all bool) {
	all = true
	entries, _ := os.ReadDir(filepath.Join(v.dir, folder)) // what can't be read stays where it is
	for _, entry := range entries {
		name := path.Join(folder, entry.Name())
		// Most files are the release's own code, which stays even if it has changed.
		if !entry.IsDir() && v.contents.has(name) && filekind.Is(name, filekind.Code) {
			all = false
			continue
		}
		at := filepath.Join(v.dir, name)
		home := filepath.Join(m.home, name)
		info, err := os.Lstat(at)
		switch {
		case err == nil && isJournal(at):
			continue
		case err != nil || m.staysInRelease(v, name, info):
			all = false
		case info.IsDir():
			below, allBelow := m.findNew(v, w, name)
			if allBelow && !v.contents.has(name) && !exists(home) {
				below = []string{name}
			}
			names = append(names, below...)
			all = all && allBelow
		case filekind.Is(name, filekind.Code) && exists(home) && !w.covers(name) && resolve(home) != resolve(at):
			all = false
		default:
			names = append(names, name)
		}
	}
	return names, all
}

// staysInRelease reports whether an entry of a release's folder is none of the bot's files.
func (m *Mover) staysInRelease(v *visit, name string, info fs.FileInfo) bool {
	isSpecial := info.Mode().Type()&^(fs.ModeDir|fs.ModeSymlink) != 0 // such as a socket
	switch {
	case isSpecial, fileset.Covers(v.Replicated, name):
		return true
	case !info.Mode().IsRegular() && filekind.IsFolder(info.Name(), filekind.Dependency):
		return true
	case info.Mode().Type() == fs.ModeSymlink && m.isOurLink(v, name):
		return true
	case info.IsDir():
		return false
	case v.contents.has(name):
		return filekind.Is(name, filekind.Code) || v.contents.isUnchanged(name, filepath.Join(v.dir, name), info)
	}
	return filekind.Is(name, filekind.BuildOutput) || filepath.Ext(name) == tempSuffix
}

// noteWritten adds to the list of the bot's files what the program has made or changed during a visit: the names that
// were found in the release, and the files that it was given and has written to. It returns the list as it was before.
func (m *Mover) noteWritten(v *visit, found []string) (before written, err error) {
	before, err = m.loadWritten()
	if err != nil {
		return nil, err
	}
	w := maps.Clone(before)
	for _, name := range slices.Concat(found, m.writtenOfGiven(v, before)) {
		if !w.covers(name) {
			w[name] = v.contents[name].Sum
		}
	}
	if len(w) == len(before) {
		return before, nil
	}
	return before, save(m.store, writtenFile, w)
}

// writtenOfGiven returns the files that the program has written among those that a visit has taken from the home. It
// leaves out what is known to be the bot's.
func (m *Mover) writtenOfGiven(v *visit, known written) (names []string) {
	for _, top := range slices.Concat(v.Moved, v.Linked) {
		if known.covers(top) {
			continue
		}
		dir := m.home
		if isReal(filepath.Join(v.dir, top)) {
			dir = v.dir
		}
		_ = walk(dir, top, func(name string, info fs.FileInfo) error { // the function returns no error
			at := filepath.Join(dir, name)
			wasWritten := info.ModTime().After(v.Began) || hasFilledJournal(at)
			if info.Mode().IsRegular() && wasWritten && !isJournal(at) {
				names = append(names, name)
			}
			return skipDependencies(name, info)
		})
	}
	return names
}

// bringHome moves a file or a folder from a release to the home. homeIsTheBots says that what the home has under that
// name is the bot's too. Then the newer version counts, and an older one in the home is overwritten. The owner's later
// edit counts too, as it would without botnode. Any other version that has to give way is moved aside.
func (m *Mover) bringHome(v *visit, name string, homeIsTheBots bool, a *aside) error {
	home := filepath.Join(m.home, name)
	used := filepath.Join(v.dir, name)
	switch {
	case isSameFile(home, used) && resolve(home) == resolve(used): // a link in the home leads to the release's folder
		return nil
	case isSameFile(home, used): // a journal that a crash has left at both locations
		return remove(used)
	case homeIsTheBots && isNewerFile(home, used), m.isEdited(name, used):
		return a.take(used, name)
	}
	overwrites := homeIsTheBots && isNewerFile(used, home)
	if exists(home) && !overwrites {
		if err := a.take(home, name); err != nil {
			return err
		}
	}
	if err := m.makeFolderFor(name, a); err != nil {
		return err
	}
	return withJournals(used, home, files.Move)
}

// makeFolderFor creates the folders above a name in the home. A file that is in their way is moved aside.
func (m *Mover) makeFolderFor(name string, a *aside) error {
	for above := filepath.Dir(name); above != "."; above = filepath.Dir(above) {
		if at := filepath.Join(m.home, above); isReal(at) && !isFolder(at) {
			if err := a.take(at, above); err != nil {
				return err
			}
		}
	}
	return os.MkdirAll(filepath.Dir(filepath.Join(m.home, name)), 0o700)
}

func isSameFile(a, b string) bool {
	x, _ := os.Lstat(a)
	y, _ := os.Lstat(b)
	return os.SameFile(x, y)
}

// redirect is for a file or a folder that has gone home from the release from. It points the links that other releases
// have to it at the home, and gives such a link to the running releases that have nothing under that name.
func (m *Mover) redirect(others []*visit, from *visit, top string) error {
	for _, other := range others {
		if m.running[other.dir] == 0 {
			continue
		}
		if !exists(filepath.Join(other.dir, top)) {
			// The link is only a convenience, and a file may be in the place of its folder.
			_ = putLink(filepath.Join(m.home, top), filepath.Join(other.dir, top))
		}
		err := walk(other.dir, top, func(name string, _ fs.FileInfo) error {
			if at := filepath.Join(other.dir, name); isLinkTo(at, filepath.Join(from.dir, name)) {
				return putLink(filepath.Join(m.home, name), at)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// removeLinks takes our links out of a release, so that none of them can outlive its file. The links to replicated
// paths stay: worker/files takes a missing one for a file that the program has deleted.
func (m *Mover) removeLinks(v *visit) error {
	return walk(v.dir, "", func(name string, info fs.FileInfo) error {
		isLink := info.Mode().Type() == fs.ModeSymlink
		if isLink && m.isOurLink(v, name) && !slices.Contains(v.Replicated, name) {
			return remove(filepath.Join(v.dir, name))
		}
		return skipDependencies(name, info)
	})
}

// hasDatabase reports whether a file, or any file in a folder, is a SQLite database.
func hasDatabase(dir, top string) bool {
	const header = "SQLite format 3\x00"
	found := walk(dir, top, func(name string, info fs.FileInfo) error {
		if !info.Mode().IsRegular() {
			return nil
		}
		file, err := os.Open(filepath.Join(dir, name))
		if err != nil {
			return unlessMissing(err)
		}
		defer func() { _ = file.Close() }() // it was only read
		start := make([]byte, len(header))
		if n, _ := file.Read(start); string(start[:n]) == header || hasFilledJournal(file.Name()) {
			return fs.ErrExist
		}
		return nil
	})
	return found != nil
}
