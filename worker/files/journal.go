package files

import (
	"encoding/binary"
	"io"
	"maps"
	"os"

	"github.com/botnode/botnode/internal/fileset"
)

// From https://www.sqlite.org/fileformat.html.
const (
	writeVersionAt = 18 // 1 with a rollback journal
	reservedAt     = 20 // bytes of each page that an extension uses, as for encryption
	counterAt      = 24 // it rises by one with each commit
	largestPage    = 64 << 10

	journalMagic      = "\xd9\xd5\x05\xf9\x20\xa1\x63\xd7"
	journalRecordsAt  = 8
	journalPagesAt    = 16
	journalSectorAt   = 20
	journalPageSizeAt = 24
	uncounted         = 1<<32 - 1 // the records go on to the end of the journal
)

// maxJournal bounds the time for which reading a journal holds the watcher's lock.
const maxJournal = 16 << 20

func numberAt(b []byte, at int64) int64 { return int64(binary.BigEndian.Uint32(b[at:])) }

// hasPlainJournals reports whether a database's header is that of one with rollback journals, and without encryption.
func hasPlainJournals(header []byte) bool {
	return string(header[:len(sqliteMagic)]) == sqliteMagic && header[writeVersionAt] == 1 && header[reservedAt] == 0
}

// writes says where some transactions may have written their database.
type writes struct {
	blocks   map[int64]bool // by their numbers, in units of fileset.BlockSize
	from     int64          // and anywhere from this offset on
	counters map[int64]bool // the database's change counter before each transaction
}

func newWrites() *writes { return &writes{map[int64]bool{}, fileset.MaxBytes, map[int64]bool{}} }

func (w *writes) add(other *writes) {
	maps.Copy(w.blocks, other.blocks)
	maps.Copy(w.counters, other.counters)
	w.from = min(w.from, other.from)
}

// explains reports whether the transactions include all commits between two versions.
func (w *writes) explains(old, now fileset.Contents) bool {
	counter := func(c fileset.Contents) int64 { return numberAt(head(c, counterAt+4), counterAt) }
	n := counter(old)
	last := counter(now)
	for n != last && w.counters[n] {
		n++
	}
	return n == last
}

// readJournal returns nil for all but a complete rollback journal with one header.
func readJournal(file *os.File) *writes {
	header := make([]byte, journalPageSizeAt+4)
	if _, err := file.ReadAt(header, 0); err != nil || string(header[:journalHeader]) != journalMagic {
		return nil
	}
	size, err := file.Seek(0, io.SeekEnd)
	at := numberAt(header, journalSectorAt)
	pageSize := numberAt(header, journalPageSizeAt)
	if err != nil || size > maxJournal || pageSize < smallestPage || pageSize > largestPage {
		return nil
	}
	record := make([]byte, 4+pageSize+4) // the page's number, its old contents, a checksum
	if n := numberAt(header, journalRecordsAt); n != uncounted && size != at+n*int64(len(record)) {
		return nil
	}
	w := newWrites()
	pages := numberAt(header, journalPagesAt)
	for ; at < size; at += int64(len(record)) {
		if _, err := file.ReadAt(record, at); err != nil {
			return nil
		}
		w.addRecord(numberAt(record, 0), record[4:4+pageSize], pages)
	}
	if len(w.counters) != 1 { // each commit changes the first page
		return nil
	}
	return w
}

// addRecord adds a page of a file that had so many pages, and those that SQLite may then write without a record.
func (w *writes) addRecord(number int64, old []byte, pages int64) {
	size := int64(len(old))
	w.addPage(number, size)
	if number == 1 && hasPlainJournals(old) {
		w.counters[numberAt(old, counterAt)] = true
		w.from = min(pages, numberAt(old, pageCountAt)) * size // the file may be longer than the database
	}
	// A free page is reused without a record, but the trunk page that lists it has one. No page of a b-tree looks like
	// a trunk. An overflow page may, which only costs time.
	if next, leaves := numberAt(old, 0), numberAt(old, 4); next <= pages && 8+4*leaves <= size {
		for i := range leaves {
			w.addPage(numberAt(old, 8+4*i), size)
		}
	}
}

func (w *writes) addPage(number, size int64) {
	for at := max(number-1, 0) * size; at < min(number*size, fileset.MaxBytes); at += fileset.BlockSize {
		w.blocks[at/fileset.BlockSize] = true
	}
}
