package files

import (
	"cmp"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// This file keeps a transaction of SQLite that writes several databases atomic when its files move to another node.
// They move by way of a cut, which is a consistent reading of the worker's files.
//
// For such a commit, SQLite creates a super-journal, and appends that file's absolute path (its location) to the
// journal of each database. The commit takes effect when SQLite removes the super-journal. After a crash, SQLite rolls
// a journal back only if the location that it names exists. In any other folder the location doesn't exist, so SQLite
// would keep a half-written commit there. To prevent that, botnode "detaches" the journal: it removes the location from
// the journal's end. SQLite rolls a detached journal back in any folder.

// The layout of a journal's end, from writeSuperJournal in SQLite's pager.c. The location follows a page number, and is
// followed by its length, a checksum and journalMagic.
const (
	beforeLocation  = 4
	afterLocation   = 4 + 4 + journalHeader
	longestLocation = 4096
)

var superJournalSuffix = regexp.MustCompile(`-mj[0-9A-F]{9}$`)

func isSuperJournal(name string) bool {
	return strings.Contains(name, "-mj") && superJournalSuffix.MatchString(name)
}

// superJournalOf returns the location of the super-journal that a journal names, or "" if it names none. It also
// returns the size that the journal has once it is detached.
func superJournalOf(journal io.ReaderAt, size int64) (at string, detachedSize int64) {
	after := make([]byte, afterLocation)
	end := size - afterLocation
	if _, err := journal.ReadAt(after, end); err != nil || !strings.HasSuffix(string(after), journalMagic) {
		return "", size
	}
	length := numberAt(after, 0)
	if length > min(longestLocation, end-beforeLocation) {
		return "", size
	}
	location := make([]byte, length)
	if _, err := journal.ReadAt(location, end-length); err != nil || !isSuperJournal(string(location)) {
		return "", size
	}
	return string(location), end - length - beforeLocation
}

// detachJournals goes through the journals that a cut has just read. If a journal's super-journal still exists, the
// commit hasn't happened, and the journal is detached. Otherwise it is marked as committed, and the cut leaves it out.
//
// Each super-journal is looked for only once, so that all journals of one commit get the same decision. That happens
// after the reads: if the super-journal exists even then, none of its journals was finished before it was read.
func (c *cut) detachJournals(versions []version, paths dirty, found listing) {
	c.undecided = nil
	stillExists := map[string]bool{}
	for i := range versions {
		v := &versions[i]
		if !strings.HasSuffix(v.Path, "-journal") {
			continue
		}
		super, size := superJournalOf(v.Contents, v.Size())
		if super == "" {
			continue
		}
		if _, known := stillExists[super]; !known {
			name := filepath.Base(super)
			stillExists[super] = exists(super) || c.besideRoots(name) != "" || c.hasFileNamed(name, paths, found)
		}
		v.committed = !stillExists[super]
		if !v.committed {
			// Reading from memory can't fail.
			v.Contents, _ = fileset.Read(io.NewSectionReader(v.Contents, 0, size), v.Contents)
			c.undecided = append(c.undecided, v.Path) // the commit may still happen, so the next round looks again
		}
	}
}

// besideRoots returns the location of a file with this name that lies beside one of the paths of --files, or "". A
// super-journal lies there if --files names its database, and not the folder around it.
func (f *folder) besideRoots(name string) string {
	for _, r := range f.roots {
		if at := filepath.Join(filepath.Dir(r.at), name); exists(at) {
			return at
		}
	}
	return ""
}

// hasFileNamed reports whether the replicated files include one with this name, in any folder. That finds a
// super-journal which has moved with its folder, or which the program sees under another path. The name is random, and
// so identifies the file.
func (c *cut) hasFileNamed(name string, paths dirty, found listing) bool {
	for path := range found {
		if filepath.Base(path) == name {
			return true
		}
	}
	// found covers only the paths that have changed. For all others, the files that the cut has read earlier count.
	for file := range c.set.All() {
		if filepath.Base(file.Path) == name && !paths.has(file.Path) {
			return true
		}
	}
	return false
}

// detachMovedJournals detaches those journals on the disk whose super-journal is no longer where they say, or won't
// stay there. That happens when files have moved: out of a release's folder, through `botnode files put`, or in a cut
// of botnode 0.2b.
//
// If a running process were in the middle of such a commit, the commit would lose its atomicity. Only a second copy of
// the program that has replaced the same link in its release could be.
func (f *folder) detachMovedJournals(roots ...*root) error {
	var journals []string
	supers := map[string]string{} // their locations, by their names
	visit := func(at string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil: // the first cut reports what can't be read
		case isSuperJournal(entry.Name()):
			supers[entry.Name()] = at
		case entry.Type().IsRegular() && strings.HasSuffix(at, "-journal"):
			journals = append(journals, at)
		}
		return nil
	}
	for _, r := range roots {
		for _, path := range withJournals(r.path) {
			_ = filepath.WalkDir(f.location(path), visit) // unlike walk, it makes no system call for each file
		}
	}
	for _, at := range journals {
		super, size := superJournalOnDisk(at)
		if super == "" {
			continue
		}
		// The variable now says where a file with the super-journal's name is, among the replicated files or beside
		// them. It is "" if there is none.
		now := cmp.Or(supers[filepath.Base(super)], f.besideRoots(filepath.Base(super)))
		// In both cases the location that the journal names may exist now, but only until that release's folder is
		// removed.
		hasMovedAlong := now != "" && now != super
		wasLeftBehind := now == "" && exists(super)
		if hasMovedAlong || wasLeftBehind {
			if err := os.Truncate(at, size); err != nil {
				return err
			}
		}
	}
	return nil
}

// superJournalOnDisk is superJournalOf for a journal on the disk.
func superJournalOnDisk(journal string) (at string, detachedSize int64) {
	file, err := os.OpenFile(journal, readFlags, 0)
	if err != nil {
		return "", 0
	}
	defer file.Close()
	size, err := file.Seek(0, io.SeekEnd)
	if err != nil {
		return "", 0
	}
	return superJournalOf(file, size)
}
