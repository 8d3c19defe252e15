package files

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/storage/disk"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// The functions in this file recognise SQLite's files and JSON. They tell whether a file that was read while the bot
// may have been writing it can be used as it is. Their argument at is the file's absolute location on the disk.

// From https://www.sqlite.org/fileformat.html.
const (
	sqliteMagic   = "SQLite format 3\x00"
	pageSizeAt    = 16  // the offset of the page size in a database's header
	pageCountAt   = 28  // the offset of the number of pages
	smallestPage  = 512 // in bytes
	journalHeader = 8   // the length of the magic number with which a rollback journal begins
)

// head returns the first n bytes of a file. A shorter file is filled up with zeros.
func head(c fileset.Contents, n int) []byte {
	b := make([]byte, n)
	_, _ = c.ReadAt(b, 0) // this fails only if the file is shorter
	return b
}

func isSQLite(c fileset.Contents) bool { return string(head(c, len(sqliteMagic))) == sqliteMagic }

// isDatabase reports whether a file is a database that SQLite can open, or recover with its journal. That is untrue of
// a database that is shorter than its header says and has no journal, as while sql.js rewrites the whole file.
func isDatabase(file *fileset.File, at string) bool {
	if !isSQLite(file.Contents) { // an encrypted database has no readable header
		return file.Size() > 0 && file.Size()%smallestPage == 0 && hasJournal(at)
	}
	h := head(file.Contents, pageCountAt+4)
	size := int64(binary.BigEndian.Uint16(h[pageSizeAt:])) * int64(binary.BigEndian.Uint32(h[pageCountAt:]))
	return file.Size() >= size || hasJournal(at)
}

// toleratesTornWrites reports whether a file is usable even if a read has caught only a part of one write. That is true
// of a database, whose journal has the old page; of a WAL, whose frames have checksums; and of a log, which only grows.
func toleratesTornWrites(file *fileset.File, at string) bool {
	return isDatabase(file, at) || strings.HasSuffix(at, "-wal") || isLog(file.Path)
}

func isLog(path string) bool { return filepath.Ext(path) == ".log" }

func hasJournal(at string) bool { return slices.ContainsFunc(fileset.Journals(at), exists) }

// databaseOf returns the name of a journal's database. It returns any other name unchanged.
func databaseOf(name string) string {
	for _, suffix := range fileset.Journals("") {
		if database, ok := strings.CutSuffix(name, suffix); ok && !strings.HasSuffix(database, "/") {
			return database
		}
	}
	return name
}

// withJournals returns a name, and the names of the journals that are replicated with it if it is a database.
func withJournals(name string) []string { return []string{name, name + "-journal", name + "-wal"} }

// isIdleJournal reports whether a file is a rollback journal that SQLite would ignore, because its header is still
// zero. SQLite writes that header only just before it writes the database.
func isIdleJournal(file *fileset.File, at string) bool {
	return strings.HasSuffix(at, "-journal") && hasType(databaseOf(at), regularFile) &&
		bytes.Equal(head(file.Contents, journalHeader), make([]byte, journalHeader))
}

// isDocument reports whether a file's name is that of a format which programs write as a whole, and which is never
// empty when it is complete.
func isDocument(path string) bool {
	return slices.Contains([]string{".json", ".yaml", ".yml", ".pickle", ".pkl"}, filepath.Ext(path))
}

func beginsAsJSON(c fileset.Contents) bool {
	return bytes.IndexAny(bytes.TrimSpace(head(c, 64)), "{[") == 0
}

// isJSON reports whether a file is a complete JSON object or array. Other values don't count: the beginning of a
// number, for example, is valid by itself.
func isJSON(c fileset.Contents) bool { return beginsAsJSON(c) && json.Valid(c.Bytes()) }

// isUnfinishedJSON reports whether a .json file ends in the middle of a value. Unlike isTorn it needs no earlier
// version, since the name says what the file is to become.
func isUnfinishedJSON(file *fileset.File) bool {
	return filepath.Ext(file.Path) == ".json" &&
		errors.Is(json.NewDecoder(file.Reader()).Decode(new(json.RawMessage)), io.ErrUnexpectedEOF)
}

// isTorn reports whether a file is visibly half written, while its old version was whole. That is so if a document has
// become empty, or if JSON has become something that isn't JSON.
func isTorn(file *fileset.File, old fileset.Contents) bool {
	switch {
	case file.HasPrefix(old): // the file has only grown, as one with a JSON value on each line does
		return false
	case file.Size() == 0 && isDocument(file.Path):
		return true
	}
	return beginsAsJSON(old) && !isJSONLines(file.Bytes()) && isJSON(old) // old was JSON, and the file no longer is
}

// diskBlock divides the size of a file whose write has run out of room.
const diskBlock = 4096

// isCutOffByDisk reports whether a closed file is incomplete because its disk is full. Writes may still succeed on a
// disk that counts as full, so the file itself has to show it.
func isCutOffByDisk(file *fileset.File, old fileset.Contents, at string) bool {
	if !isDocument(file.Path) && !beginsAsJSON(old) {
		return false
	}
	if file.Size() > 0 && file.Sum() == old.Sum() {
		return false
	}
	space, known := disk.SpaceOf(at)
	if !known || !space.IsFull() {
		return false
	}
	if isTorn(file, old) || isUnfinishedJSON(file) {
		return true
	}
	isEmpty := file.Size() == 0
	endsWithLastFreeBlock := space.Free == 0 && file.Size()%diskBlock == 0
	return (isEmpty || endsWithLastFreeBlock) && !isJSON(file.Contents)
}

// isJSONLines reports whether b is one JSON value, or has one on each line.
func isJSONLines(b []byte) bool {
	for line := range bytes.Lines(b) {
		if !json.Valid(line) {
			return json.Valid(b)
		}
	}
	return len(b) > 0
}
