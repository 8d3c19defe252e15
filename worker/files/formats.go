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

	"github.com/botnode/botnode/internal/fileset"
)

// From https://www.sqlite.org/fileformat.html.
const (
	sqliteMagic   = "SQLite format 3\x00"
	pageSizeAt    = 16
	pageCountAt   = 28
	smallestPage  = 512
	journalHeader = 8
)

// head returns the first bytes, filled up with zeros.
func head(c fileset.Contents, n int) []byte {
	b := make([]byte, n)
	_, _ = c.ReadAt(b, 0) // it fails only at the end
	return b
}

func isSQLite(c fileset.Contents) bool { return string(head(c, len(sqliteMagic))) == sqliteMagic }

// isDatabase reports whether SQLite can recover a file as it is. It can't while a program such as sql.js rewrites it.
func isDatabase(file *fileset.File, at string) bool {
	if !isSQLite(file.Contents) { // it may be encrypted
		return file.Size() > 0 && file.Size()%smallestPage == 0 && hasJournal(at)
	}
	h := head(file.Contents, pageCountAt+4)
	size := int64(binary.BigEndian.Uint16(h[pageSizeAt:])) * int64(binary.BigEndian.Uint32(h[pageCountAt:]))
	return file.Size() >= size || hasJournal(at)
}

// toleratesTornWrites is true of a database, whose journal covers the page, and of a WAL, whose frames have checksums.
// A log only grows.
func toleratesTornWrites(file *fileset.File, at string) bool {
	return isDatabase(file, at) || strings.HasSuffix(at, "-wal") || isLog(file.Path)
}

func isLog(path string) bool { return filepath.Ext(path) == ".log" }

func hasJournal(at string) bool { return slices.ContainsFunc(fileset.Journals(at), exists) }

// databaseOf returns the database of a journal, and any other name as it is.
func databaseOf(name string) string {
	for _, suffix := range fileset.Journals("") {
		if database, ok := strings.CutSuffix(name, suffix); ok && !strings.HasSuffix(database, "/") {
			return database
		}
	}
	return name
}

// withJournals returns a name, and those of the journals that are replicated with it.
func withJournals(name string) []string { return []string{name, name + "-journal", name + "-wal"} }

// isIdleJournal reports whether SQLite would ignore a rollback journal. It gets its header only just before the
// database is written.
func isIdleJournal(file *fileset.File, at string) bool {
	return strings.HasSuffix(at, "-journal") && hasType(databaseOf(at), 0) &&
		bytes.Equal(head(file.Contents, journalHeader), make([]byte, journalHeader))
}

// isDocument reports whether a name is that of a format that programs write as a whole, and never empty.
func isDocument(path string) bool {
	return slices.Contains([]string{".json", ".yaml", ".yml", ".pickle", ".pkl"}, filepath.Ext(path))
}

func beginsAsJSON(c fileset.Contents) bool {
	return bytes.IndexAny(bytes.TrimSpace(head(c, 64)), "{[") == 0
}

// isJSON accepts only an object or an array, since no beginning of those is valid by itself.
func isJSON(c fileset.Contents) bool { return beginsAsJSON(c) && json.Valid(c.Bytes()) }

// isUnfinishedJSON needs no version before: the name says what the file is to become.
func isUnfinishedJSON(file *fileset.File) bool {
	return filepath.Ext(file.Path) == ".json" &&
		errors.Is(json.NewDecoder(file.Reader()).Decode(new(json.RawMessage)), io.ErrUnexpectedEOF)
}

// isTorn reports whether a file is visibly incomplete, while the version before was whole.
func isTorn(file *fileset.File, old fileset.Contents) bool {
	switch {
	case file.HasPrefix(old): // as with one JSON value a line
		return false
	case file.Size() == 0 && isDocument(file.Path):
		return true
	}
	return beginsAsJSON(old) && !isJSONLines(file.Bytes()) && isJSON(old)
}

// isJSONLines accepts one value, or one on each line.
func isJSONLines(b []byte) bool {
	for line := range bytes.Lines(b) {
		if !json.Valid(line) {
			return json.Valid(b)
		}
	}
	return len(b) > 0
}
