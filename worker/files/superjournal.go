package files

import (
	"cmp"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/botnode/botnode/internal/fileset"
)

// A commit to several databases creates a super-journal, appends its location to each journal, and takes effect by
// removing it. SQLite rolls such a journal back only if that location exists, which is untrue wherever else the files
// are put. A journal is "detached" by cutting the location off, so that SQLite rolls it back in any folder.

// From writeSuperJournal in SQLite's pager.c. The location follows a page number, and is followed by its length, a
// checksum and journalMagic.
const (
	beforeLocation  = 4
	afterLocation   = 4 + 4 + journalHeader
	longestLocation = 4096
)

var superJournalSuffix = regexp.MustCompile(`-mj[0-9A-F]{9}$`)

func isSuperJournal(name string) bool {
	return strings.Contains(name, "-mj") && superJournalSuffix.MatchString(name)
}

// superJournalOf returns the location that a journal names, or "", and the journal's size when it is detached.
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

// detachJournals decides each commit for all of its journals: they are detached, or marked as committed. It follows a
// round's reads, so a super-journal that still exists shows that no journal was finished before it was read.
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
			v.Contents, _ = fileset.Read(io.NewSectionReader(v.Contents, 0, size), v.Contents) // it is in memory
			c.undecided = append(c.undecided, v.Path)
		}
	}
}

// besideRoots returns the location of a file that lies beside one of the roots, or "". A super-journal does if its
// database is a root by itself.
func (f *folder) besideRoots(name string) string {
	for _, r := range f.roots {
		if at := filepath.Join(filepath.Dir(r.at), name); exists(at) {
			return at
		}
	}
	return ""
}

// hasFileNamed finds a super-journal that has moved with its folder, or that the program sees elsewhere. Its name is
// random, and so identifies it.
func (c *cut) hasFileNamed(name string, paths dirty, found listing) bool {
	for path := range found {
		if filepath.Base(path) == name {
			return true
		}
	}
	for file := range c.set.All() {
		if filepath.Base(file.Path) == name && !paths.has(file.Path) {
			return true
		}
	}
	return false
}

// detachMovedJournals detaches the journals in some roots that have moved, with their super-journal or away from it:
// out of a release, by a put, or in a cut of botnode 0.2b. It would leave the commit of a running process without its
// atomicity, which only an overlapping copy that has replaced the same link could have begun.
func (f *folder) detachMovedJournals(roots ...*root) error {
	var journals []string
	supers := map[string]string{} // their locations, by their names
	visit := func(path string, info fs.FileInfo) error {
		if isSuperJournal(path) {
			supers[filepath.Base(path)] = f.location(path)
		} else if info.Mode().IsRegular() && strings.HasSuffix(path, "-journal") {
			journals = append(journals, f.location(path))
		}
		return nil
	}
	for _, r := range roots {
		for _, path := range withJournals(r.path) {
			_ = walk(f.location(path), path, visit) // the first cut reports what can't be read
		}
	}
	for _, at := range journals {
		super, size := superJournalOnDisk(at)
		if super == "" {
			continue
		}
		now := cmp.Or(supers[filepath.Base(super)], f.besideRoots(filepath.Base(super)))
		// In both cases the named location may exist now, but only until its release is removed.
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

// superJournalOnDisk is superJournalOf for a location.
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
