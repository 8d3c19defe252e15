package files

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"math/bits"
)

// This file finds out what SQLite would do with a WAL or a rollback journal that a crash has left. The formats are
// those of https://www.sqlite.org/fileformat.html.

const (
	walHeader     = 32
	walMagic      = 0x377f0682 // for checksums of little-endian numbers
	walVersion    = 3007000
	walVersionAt  = 4
	walPageSizeAt = 8
	walSaltAt     = 16
	walChecksumAt = 24

	// A frame is a header, which begins with a page's number, and that page.
	frameHeader     = 24
	framePagesAt    = 4 // in the last frame of a commit, how many pages the database has; otherwise 0
	frameSaltAt     = 8
	frameChecksumAt = 16

	journalNonceAt = 12  // in a rollback journal's header: the number with which each record's checksum begins
	checksumStride = 200 // a record's checksum adds bytes of its page that are this far apart
)

// recovery is what a journal, of either kind, does to its database.
type recovery struct {
	pageSize int64
	pages    map[int64]int64 // where the journal has the pages that replace the database's, by their numbers
	size     int64           // of the database afterwards
	used     int64           // how many bytes at the journal's beginning matter
}

func isPowerOfTwo(n, least, most int64) bool {
	return n >= least && n <= most && bits.OnesCount64(uint64(n)) == 1
}

// walChecksum runs through a WAL's header and all of its frames.
type walChecksum struct{ a, b uint32 }

func (s walChecksum) with(data []byte) walChecksum {
	for ; len(data) >= 8; data = data[8:] {
		s.a += binary.LittleEndian.Uint32(data) + s.b
		s.b += binary.LittleEndian.Uint32(data[4:]) + s.a
	}
	return s
}

func (s walChecksum) isAt(b []byte, at int64) bool {
	return int64(s.a) == numberAt(b, at) && int64(s.b) == numberAt(b, at+4)
}

// recoveryOfWAL returns the effect of a WAL's commits, or nil if the file is of another format, or can't be read.
func recoveryOfWAL(wal io.ReaderAt, size int64) *recovery {
	from := bufio.NewReaderSize(io.NewSectionReader(wal, 0, size), largestPage)
	header := make([]byte, walHeader)
	_, err := io.ReadFull(from, header)
	r := &recovery{pageSize: numberAt(header, walPageSizeAt), pages: map[int64]int64{}, used: walHeader}
	sum := walChecksum{}.with(header[:walChecksumAt])
	isKnown := numberAt(header, 0) == walMagic && numberAt(header, walVersionAt) == walVersion
	isValid := sum.isAt(header, walChecksumAt) && isPowerOfTwo(r.pageSize, smallestPage, largestPage)
	if err != nil || !isKnown || !isValid {
		return nil
	}
	frame := make([]byte, frameHeader+r.pageSize)
	var uncommitted []int64 // the numbers of the pages since the last commit
	for range (size - walHeader) / int64(len(frame)) {
		if _, err := io.ReadFull(from, frame); err != nil {
			return nil
		}
		sum = sum.with(frame[:frameSaltAt]).with(frame[frameHeader:])
		isCurrent := bytes.Equal(frame[frameSaltAt:frameChecksumAt], header[walSaltAt:walChecksumAt])
		if !isCurrent || !sum.isAt(frame, frameChecksumAt) || numberAt(frame, 0) == 0 {
			break
		}
		uncommitted = append(uncommitted, numberAt(frame, 0))
		if pages := numberAt(frame, framePagesAt); pages > 0 {
			for _, number := range uncommitted {
				r.pages[number] = r.used + frameHeader
				r.used += int64(len(frame))
			}
			r.size = pages * r.pageSize
			uncommitted = uncommitted[:0]
		}
	}
	return r
}

// recoveryOfJournal returns the effect of rolling a journal back. It returns nil if the file is of another format,
// can't be read, or belongs to a commit to several databases.
func recoveryOfJournal(journal io.ReaderAt, size int64) *recovery {
	header := make([]byte, journalPageSizeAt+4)
	_, err := journal.ReadAt(header, 0)
	r := &recovery{pageSize: numberAt(header, journalPageSizeAt), pages: map[int64]int64{}}
	r.size = numberAt(header, journalPagesAt) * r.pageSize
	sector := numberAt(header, journalSectorAt)
	isKnown := isPowerOfTwo(r.pageSize, smallestPage, largestPage) && isPowerOfTwo(sector, 32, largestPage)
	if super, _ := superJournalOf(journal, size); err != nil || !isKnown || super != "" {
		return nil
	}
	record := make([]byte, 4+r.pageSize+4)
	// Each time that SQLite's cache has been full, another header follows at the beginning of a sector.
	for at := int64(0); at+sector <= size; at = (at + sector - 1) / sector * sector {
		if _, err := journal.ReadAt(header, at); err != nil {
			return nil
		}
		if string(header[:journalHeader]) != journalMagic {
			break
		}
		at += sector
		for range numberAt(header, journalRecordsAt) {
			if at+int64(len(record)) > size {
				return r
			}
			if _, err := journal.ReadAt(record, at); err != nil {
				return nil
			}
			if !isValidRecord(record, numberAt(header, journalNonceAt)) {
				return r
			}
			r.pages[numberAt(record, 0)] = at + 4
			at += int64(len(record))
			r.used = at
		}
	}
	return r
}

func isValidRecord(record []byte, nonce int64) bool {
	page := record[4 : len(record)-4]
	sum := uint32(nonce)
	for i := len(page) - checksumStride; i > 0; i -= checksumStride {
		sum += uint32(page[i])
	}
	return numberAt(record, 0) != 0 && int64(sum) == numberAt(record, int64(len(record)-4))
}
