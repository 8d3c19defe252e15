package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
)

var errBoltPage = errors.New("damaged database page")

// The file format of bbolt (internal/common in its source), in native byte order. A page's header has its id (8 bytes),
// type (2), number of elements (2) and number of overflow pages (4). The elements follow. An element of a branch has
// the key's offset from the element's start (4), the key's length (4) and the child page (8). An element of a leaf has
// flags, the key's offset, the key's length and the value's length (4 each).
const (
	pageHeader  = 16
	pageElement = 16
	branchPage  = 1
	leafPage    = 2
	metaSize    = 64
	metaMagic   = 0xED0CDAED
	bucketFlag  = 1
	bucketSize  = 16
)

var native = binary.NativeEndian

// boltPages validates a bbolt database page by page, before the library opens it. The library would trust a damaged
// page, and then panic on one of its own goroutines or loop forever.
type boltPages struct {
	file *os.File
	size int64  // page size
	top  uint64 // all page ids in use are below top
	seen []bool
	last []byte // the last key seen in the current bucket

	pieceBytes int64
	pieces     []Piece
}

// checkPages validates all pages of the database's newest version. It returns the log divided into pieces of about
// pieceBytes.
func checkPages(path string, pieceBytes int64) ([]Piece, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // nothing was written
	p := &boltPages{file: f, pieceBytes: pieceBytes}
	root, err := p.meta()
	if err == nil {
		err = p.bucket(root)
	}
	return p.pieces, Damaged(PartLog, err)
}

// meta picks the newer intact one of the two meta pages, as the library does, and returns the root page.
func (p *boltPages) meta() (root uint64, err error) {
	newest := uint64(0)
	found := false
	for at := int64(0); at <= 64<<10; at = max(1<<10, 2*at) { // try each page size as the second page's offset
		b := make([]byte, metaSize)
		if _, err := p.file.ReadAt(b, at+pageHeader); err != nil && !errors.Is(err, io.EOF) {
			return 0, err
		}
		size := int64(native.Uint32(b[8:]))
		txid := native.Uint64(b[48:])
		sum := fnv.New64a()
		_, _ = sum.Write(b[:metaSize-8])
		intact := native.Uint32(b) == metaMagic && native.Uint64(b[metaSize-8:]) == sum.Sum64()
		isMetaPage := at == 0 || at == size // the first page, or the second
		isNewest := !found || txid >= newest
		if !intact || !isMetaPage || !isNewest {
			continue
		}
		found = true
		newest = txid
		p.size = size
		root = native.Uint64(b[16:])
		p.top = native.Uint64(b[40:])
	}
	stat, err := p.file.Stat()
	if err != nil {
		return 0, err
	}
	if !found || p.top > uint64(stat.Size()/p.size) {
		return 0, fmt.Errorf("%w: the file is truncated, or both of bbolt's header (meta) pages are damaged",
			errBoltPage)
	}
	p.seen = make([]bool, p.top)
	return root, nil
}

// bucket validates the tree of pages of one bucket.
func (p *boltPages) bucket(root uint64) error {
	p.last = nil
	return p.page(root, nil)
}

// page validates a page and its descendants. Their keys must not be below least.
func (p *boltPages) page(id uint64, least []byte) error {
	b, err := p.read(id)
	if err == nil {
		err = p.elements(b, least)
	}
	if err == errBoltPage { //nolint:errorlint // it has no number yet
		return fmt.Errorf("%w: page %d", err, id)
	}
	return err
}

// read reads a page that hasn't been read before.
func (p *boltPages) read(id uint64) ([]byte, error) {
	if id < 2 || id >= p.top {
		return nil, errBoltPage
	}
	head := make([]byte, pageHeader)
	if _, err := p.file.ReadAt(head, int64(id)*p.size); err != nil {
		return nil, err
	}
	more := uint64(native.Uint32(head[12:]))
	if native.Uint64(head) != id || id+more >= p.top {
		return nil, errBoltPage
	}
	for i := id; i <= id+more; i++ {
		if p.seen[i] {
			return nil, errBoltPage
		}
		p.seen[i] = true
	}
	b := make([]byte, p.size*int64(1+more))
	_, err := p.file.ReadAt(b, int64(id)*p.size)
	return b, err
}

// elements validates the elements of a page.
func (p *boltPages) elements(b, least []byte) error {
	kind := native.Uint16(b[8:])
	n := int(native.Uint16(b[10:]))
	knownKind := kind == branchPage || kind == leafPage
	emptyBranch := kind == branchPage && n == 0
	if !knownKind || emptyBranch || pageHeader+n*pageElement > len(b) {
		return errBoltPage
	}
	for i := range n {
		at := pageHeader + i*pageElement
		e := b[at:]
		flags := uint32(0)
		pos := native.Uint32(e)
		keyLen := native.Uint32(e[4:])
		valueLen := uint32(0)
		if kind == leafPage {
			flags = native.Uint32(e)
			pos = native.Uint32(e[4:])
			keyLen = native.Uint32(e[8:])
			valueLen = native.Uint32(e[12:])
		}
		if uint64(pos)+uint64(keyLen)+uint64(valueLen) > uint64(len(e)) || flags > bucketFlag {
			return errBoltPage
		}
		key := e[pos : pos+keyLen]
		value := e[pos+keyLen:][:valueLen]
		outOfOrder := p.last != nil && bytes.Compare(key, p.last) <= 0
		if outOfOrder || bytes.Compare(key, least) < 0 {
			return errBoltPage
		}
		var err error
		switch {
		case kind == branchPage:
			err = p.page(native.Uint64(e[8:]), key)
		case flags == bucketFlag:
			err = p.child(value)
			p.last = key
		default:
			p.last = key
			err = p.entry(key, int64(valueLen))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// child validates a nested bucket. A small bucket is stored inline in the element.
func (p *boltPages) child(value []byte) error {
	if len(value) < bucketSize {
		return errBoltPage
	}
	if root := native.Uint64(value); root != 0 {
		return p.bucket(root)
	}
	p.last = nil
	if len(value) < bucketSize+pageHeader {
		return errBoltPage
	}
	return p.elements(value[bucketSize:], nil)
}

// entry adds a log entry to pieces.
func (p *boltPages) entry(key []byte, size int64) error {
	if len(key) != 8 {
		return errBoltPage
	}
	index := binary.BigEndian.Uint64(key)
	if n := len(p.pieces); n == 0 || p.pieces[n-1].Bytes >= p.pieceBytes {
		p.pieces = append(p.pieces, Piece{Min: index})
	}
	newest := &p.pieces[len(p.pieces)-1]
	newest.Max = index
	newest.Bytes += size
	return nil
}
