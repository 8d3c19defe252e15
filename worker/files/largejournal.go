package files

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// A VACUUM writes a journal as large as its database, and SQLite never shrinks a WAL by itself. As plain bytes, such a
// journal would double what every node keeps in memory. So it is replicated in one of two shorter forms, in which
// SQLite finds the same data:
//
//   - A "trimmed" WAL ends with its last commit.
//   - A "merged" journal is left out, and its database is read as SQLite would recover it with that journal.
//
// The files on the disk aren't changed.

const (
	// largeJournal is the size, in bytes, up to which a journal is replicated as it is. A usual WAL has half of it.
	largeJournal = 8 << 20
	// A journal is merged only if the part of it that matters is at least this fraction of its database, since each
	// change of a merged journal has the whole database read.
	mergedFraction = 4
)

// shortForms say, by path, which files aren't read as they are.
type shortForms map[string]*shortForm

// shortForm is how a trimmed WAL is read, or the database of a merged journal.
type shortForm struct {
	size int64
	// These are set only for a database.
	merged      *recovery
	suffix      string // of the journal's name
	journalInfo fs.FileInfo
}

// shorten decides on the large journals among what was found. It replaces each merged journal there by its database.
func (f *folder) shorten(found listing) shortForms {
	forms := shortForms{}
	for path, info := range found {
		if info.Size() <= f.o.largeJournal || databaseOf(path) == path || f.rootOf(databaseOf(path)) == nil {
			continue
		}
		database := databaseOf(path)
		suffix := path[len(database):]
		r, databaseInfo := readRecovery(f.location(database), suffix, info.Size())
		switch {
		case r == nil && hasIdleJournal(f.location(path)): // with journal_mode=PERSIST it keeps its size for good
			delete(found, path)
		case r == nil:
			found.refresh(path, f.location(path)) // a journal that has just ended must not count toward the limit
		case r.used > max(f.o.largeJournal, r.size/mergedFraction):
			forms[database] = &shortForm{size: r.size, merged: r, suffix: suffix, journalInfo: info}
			found[database] = databaseInfo
			delete(found, path)
		case suffix == "-wal":
			forms[path] = &shortForm{size: r.used}
		}
	}
	return forms
}

// hasIdleJournal is isIdleJournal for a file that hasn't been read.
func hasIdleJournal(at string) bool {
	file, err := os.OpenFile(at, readFlags, 0)
	if err != nil {
		return false
	}
	defer file.Close()
	header, err := fileset.Read(io.LimitReader(file, journalHeader), fileset.Contents{})
	return err == nil && isIdleJournal(&fileset.File{Contents: header}, at)
}

// refresh looks again at one of the files that were found.
func (found listing) refresh(path, at string) {
	if info, err := os.Lstat(at); isMissing(err) {
		delete(found, path)
	} else if err == nil && info.Mode().IsRegular() {
		found[path] = info
	}
}

// readRecovery returns what a journal of some size does to the database at a location, and describes that database.
// In any doubt it returns nil.
func readRecovery(at, suffix string, size int64) (*recovery, fs.FileInfo) {
	info := statPlainDatabase(at)
	hasBothJournals := exists(at+"-wal") && exists(at+"-journal")
	if info == nil || hasBothJournals {
		return nil, nil
	}
	journal, err := os.OpenFile(at+suffix, readFlags, 0)
	if err != nil {
		return nil, nil
	}
	defer journal.Close()
	read := recoveryOfJournal
	if suffix == "-wal" {
		read = recoveryOfWAL
	}
	if r := read(journal, size); !hasShrunk(journal, size) {
		return r, info
	}
	return nil, nil
}

// statPlainDatabase returns nil unless a location has a SQLite database whose pages no extension changes. Encryption
// may make the checksums of a valid journal look wrong.
func statPlainDatabase(at string) fs.FileInfo {
	file, err := os.OpenFile(at, readFlags, 0)
	if err != nil {
		return nil
	}
	defer file.Close()
	header := make([]byte, reservedAt+1)
	_, err = file.ReadAt(header, 0)
	if err != nil || !strings.HasPrefix(string(header), sqliteMagic) || header[reservedAt] != 0 {
		return nil
	}
	info, _ := file.Stat() // nil after a failure
	return info
}

// hasShrunk reports whether a file may no longer have a size, even by a truncation that has caused no event yet.
func hasShrunk(file *os.File, size int64) bool {
	awaitChange(file)
	info, err := file.Stat()
	return err != nil || info.Size() < size
}

// sizeOf returns how many bytes of a file that was found are replicated.
func (forms shortForms) sizeOf(path string, info fs.FileInfo) int64 {
	switch form := forms[path]; {
	case form != nil:
		return form.size
	case info.IsDir():
		return 0
	}
	return info.Size()
}

func (s *shortForm) isMerged() bool { return s != nil && s.merged != nil }

// read reads a file in this form, or as it is if s is nil. It fails with fs.ErrNotExist if a merged journal has been
// removed or truncated meanwhile.
func (s *shortForm) read(from *os.File, earlier fileset.Contents) (fileset.Contents, error) {
	if s == nil {
		return fileset.Read(from, earlier)
	}
	if !s.isMerged() {
		return fileset.Read(io.NewSectionReader(from, 0, s.size), earlier)
	}
	journal, err := os.OpenFile(from.Name()+s.suffix, readFlags, 0)
	if err != nil {
		return earlier, err
	}
	defer journal.Close()
	now, err := fileset.Read(io.NewSectionReader(recovered{s.merged, from, journal}, 0, s.size), earlier)
	if hasShrunk(journal, s.journalInfo.Size()) {
		return earlier, fs.ErrNotExist
	}
	return now, err
}

// recovered is a database with the pages of its journal. As for SQLite, it has zeros beyond the end of its file.
type recovered struct {
	*recovery
	database, journal io.ReaderAt
}

// ReadAt implements io.ReaderAt.
func (r recovered) ReadAt(p []byte, at int64) (int, error) {
	n, err := r.database.ReadAt(p, at)
	if err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	clear(p[n:])
	for rest := p; len(rest) > 0; {
		inPage := at % r.pageSize
		length := min(r.pageSize-inPage, int64(len(rest)))
		if offset, isReplaced := r.pages[at/r.pageSize+1]; isReplaced {
			if _, err := r.journal.ReadAt(rest[:length], offset+inPage); err != nil {
				return 0, err
			}
		}
		rest = rest[length:]
		at += length
	}
	return len(p), nil
}

// addMerged adds a database and its journals to the changed paths, if they were merged and one of them has changed.
func (f *folder) addMerged(paths dirty) {
	for database := range f.merged {
		if !slices.ContainsFunc(withJournals(database), paths.has) {
			continue
		}
		for _, path := range withJournals(database) {
			paths[path] = false
		}
	}
}

// noteMerged records which of the changed databases are about to be read with their journals.
func (f *folder) noteMerged(paths dirty, forms shortForms) {
	maps.DeleteFunc(f.merged, func(database string, _ bool) bool { return paths.has(database) })
	for path, form := range forms {
		if form.isMerged() {
			f.merged[path] = true
		}
	}
}

// dropInterimVersions takes those of some databases that are about to be read again back to their committed versions.
// An earlier round may have read one between a large DELETE and its VACUUM, and it would be in memory a third time.
func (c *cut) dropInterimVersions(found listing, databases map[string]bool) {
	for path := range databases {
		if _, wasRead := c.lastRead[path]; wasRead && found[path] != nil {
			c.set = c.set.With(fileset.Changes{path: c.claim.files.Set.Get(path)})
			delete(c.lastRead, path)
			delete(c.taken, path)
		}
	}
}
