package files

import (
	"encoding/binary"
	"io"
	"maps"
	"os"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// Before SQLite changes a page of a database, it saves the old page in a rollback journal. So the journal tells which
// parts of the database a transaction writes. This file reads that from a journal, so that only those parts of a large
// database have to be read again.

// From https://www.sqlite.org/fileformat.html.
const (
	// These are offsets in a database's header.
	writeVersionAt = 18 // is 1 with a rollback journal, and 2 with a WAL
	reservedAt     = 20 // how many bytes of each page an extension uses, as for encryption
	counterAt      = 24 // the change counter, which rises by one with each commit

	largestPage = 64 << 10

	// A journal's header begins with journalMagic, and has numbers at these offsets.
	journalMagic      = "\xd9\xd5\x05\xf9\x20\xa1\x63\xd7"
	journalRecordsAt  = 8  // how many records follow, or uncounted
	journalPagesAt    = 16 // how many pages the database had before the transaction
	journalSectorAt   = 20 // the size of a sector, which is also where the first record begins
	journalPageSizeAt = 24

	uncounted = 1<<32 - 1 // the records go on to the end of the journal
)

// maxJournal is the size of the largest journal that is read, in bytes. The watcher's lock is held during the read.
const maxJournal = 16 << 20

// numberAt returns the 32-bit number at an offset.
func numberAt(b []byte, at int64) int64 { return int64(binary.BigEndian.Uint32(b[at:])) }

// hasPlainJournals reports whether a database's header says that it uses rollback journals, and isn't encrypted.
func hasPlainJournals(header []byte) bool {
	return string(header[:len(sqliteMagic)]) == sqliteMagic && header[writeVersionAt] == 1 && header[reservedAt] == 0
}

// writes says where one or more transactions may have written their database.
type writes struct {
	blocks   map[int64]bool // the numbers of the blocks that may have changed, in units of fileset.BlockSize
	from     int64          // everything from this offset on may have changed too, since the database may have grown
	counters map[int64]bool // the values that the database's change counter had before each of the transactions
}

func newWrites() *writes { return &writes{map[int64]bool{}, fileset.MaxBytes, map[int64]bool{}} }

func (w *writes) add(other *writes) {
	maps.Copy(w.blocks, other.blocks)
	maps.Copy(w.counters, other.counters)
	w.from = min(w.from, other.from)
}

// explains reports whether these transactions include every commit between two versions of the database. They do if
// they account for each value of the change counter on the way.
func (w *writes) explains(old, now fileset.Contents) bool {
	counter := func(c fileset.Contents) int64 { return numberAt(head(c, counterAt+4), counterAt) }
	n := counter(old)
	last := counter(now)
	for n != last && w.counters[n] {
		n++
	}
	return n == last
}

// readJournal returns where a journal's transaction may write. It returns nil unless the file is a complete rollback
// journal with a single header.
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
	// If the header counts the records, the file has to end with the last of them.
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
	if len(w.counters) != 1 { // each commit changes the first page, so its record must be there
		return nil
	}
	return w
}

// addRecord adds the page that a journal's record names, and the pages that SQLite may then write without a record. old
// is the page's earlier content, and pages is the length that the file had, in pages.
func (w *writes) addRecord(number int64, old []byte, pages int64) {
	size := int64(len(old))
	w.addPage(number, size)
	if number == 1 && hasPlainJournals(old) { // the first page has the database's header, as before the transaction
		w.counters[numberAt(old, counterAt)] = true
		w.from = min(pages, numberAt(old, pageCountAt)) * size // the file may be longer than the database
	}
	// SQLite reuses a free page without a record. But it then changes the trunk page that lists the free page, which
	// does get a record. So if this page looks like a trunk, all pages that it lists are added. No page of a b-tree
	// looks like a trunk. An overflow page may, which only costs time.
	nextTrunk := numberAt(old, 0)
	leaves := numberAt(old, 4)
	looksLikeTrunk := nextTrunk <= pages && 8+4*leaves <= size
	if looksLikeTrunk {
		for i := range leaves {
			w.addPage(numberAt(old, 8+4*i), size)
		}
	}
}

// addPage adds the blocks in which a page lies. Pages are numbered from 1, and have size bytes.
func (w *writes) addPage(number, size int64) {
	for at := max(number-1, 0) * size; at < min(number*size, fileset.MaxBytes); at += fileset.BlockSize {
		w.blocks[at/fileset.BlockSize] = true
	}
}
