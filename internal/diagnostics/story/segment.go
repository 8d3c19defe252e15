package story

import (
	"crypto/cipher"
	"encoding/binary"
	"errors"
	"io"
	"time"

	"github.com/klauspost/compress/s2"

	"github.com/botnode/botnode/internal/base/varint"
	"github.com/botnode/botnode/internal/storage/recordfile"
)

// A segment is a file of records. It consists of encrypted frames (package recordfile), of which those with blocks of
// records come first. When a segment is finished, three things are appended: the buckets of its index, a table that
// locates all frames, and 4 bytes with the table's offset.
const (
	blockFrame  = 'b' // records, compressed with S2
	bucketFrame = 'i'
	tableFrame  = 't'

	trailerSize = 4
)

// errDamaged means that a part of a segment isn't what was written, or was written under another key.
var errDamaged = errors.New(
	"an event record file (used by `botnode why`) is damaged, or encrypted with a different key")

// frameRef locates a frame, header included.
type frameRef struct{ offset, size int64 }

// blockRef locates a block.
type blockRef struct {
	frameRef
	span
}

// table lists the frames of a segment.
type table struct {
	written time.Time // of the newest block
	blocks  []blockRef
	buckets []frameRef // nil until the segment is finished
}

// span returns the times of all of the segment's events.
func (t *table) span() span {
	s := noSpan()
	for _, b := range t.blocks {
		s = s.join(b.span)
	}
	return s
}

// builder makes the bytes of a segment. Its caller writes them.
type builder struct {
	table
	index index
	size  int64 // of the blocks
}

// add notes a block whose frame has been written.
func (b *builder) add(block, frame []byte) {
	times := b.index.add(len(b.blocks), block)
	b.blocks = append(b.blocks, blockRef{frameRef{b.size, int64(len(frame))}, times})
	b.size += int64(len(frame))
}

// footer returns what follows the blocks in a finished segment.
func (b *builder) footer(c cipher.AEAD) (out []byte) {
	var e encoder
	e.time(b.written)
	e.int(len(b.blocks))
	for _, block := range b.blocks {
		e.uint(uint64(block.size))
		e.fixed(uint64(block.from))
		e.uint(uint64(block.until - block.from))
	}
	for _, bucket := range &b.index {
		start := len(out)
		out = recordfile.AppendFrame(out, c, bucketFrame, bucket)
		e.int(len(out) - start)
	}
	offset := b.size + int64(len(out))
	return binary.LittleEndian.AppendUint32(recordfile.AppendFrame(out, c, tableFrame, e.b), uint32(offset))
}

// reader reads a segment. What a method returns is valid until the next call.
type reader struct {
	recordfile.File
	cipher              cipher.AEAD
	sealed, plain, wide []byte // buffers
}

func (r *reader) read(at frameRef) ([]byte, error) {
	if at.offset < 0 || at.size < 0 || at.size > r.Size-at.offset {
		return nil, errDamaged
	}
	if int64(cap(r.sealed)) < at.size {
		r.sealed = make([]byte, at.size)
	}
	_, err := r.ReadAt(r.sealed[:at.size], at.offset)
	if errors.Is(err, io.EOF) {
		err = errDamaged
	}
	return r.sealed[:at.size], err
}

func (r *reader) frame(kind byte, at frameRef) ([]byte, error) {
	b, err := r.read(at)
	if err != nil {
		return nil, err
	}
	if r.plain, err = recordfile.OpenFrame(r.plain[:0], r.cipher, kind, b); err != nil {
		return nil, errDamaged
	}
	return r.plain, nil
}

// block returns a block's records.
func (r *reader) block(at frameRef) ([]byte, error) {
	b, err := r.frame(blockFrame, at)
	if err != nil {
		return nil, err
	}
	if n, err := s2.DecodedLen(b); err != nil || n > blockBytes+lengthSize+maxRecord {
		return nil, errDamaged
	}
	if r.wide, err = s2.Decode(r.wide[:cap(r.wide)], b); err != nil {
		return nil, errDamaged
	}
	return r.wide, nil
}

// table reads the table of a finished segment.
func (r *reader) table() (*table, error) {
	b, err := r.read(frameRef{r.Size - trailerSize, trailerSize})
	if err != nil {
		return nil, err
	}
	offset := int64(binary.LittleEndian.Uint32(b))
	if b, err = r.frame(tableFrame, frameRef{offset, r.Size - trailerSize - offset}); err != nil {
		return nil, err
	}
	return decodeTable(b)
}

func decodeTable(b []byte) (*table, error) {
	d := &decoder{Reader: varint.Reader{Rest: b}}
	var last frameRef
	next := func() frameRef {
		last = frameRef{last.offset + last.size, int64(d.Uint(32))}
		return last
	}
	t := &table{written: d.time()}
	t.blocks = list(d, func() blockRef {
		at := next()
		from := int64(d.fixed())
		return blockRef{at, span{from, from + int64(d.uint())}}
	})
	t.buckets = make([]frameRef, buckets)
	for i := range t.buckets {
		t.buckets[i] = next()
	}
	if d.Bad {
		return nil, errDamaged
	}
	return t, nil
}

// walk finds the blocks of a segment that has no table, by following the frames' headers. whole is false if the blocks
// are followed by anything but the index or the end of the file.
func (r *reader) walk() (blocks []blockRef, whole bool) {
	for offset := int64(0); offset < r.Size; {
		b, err := r.read(frameRef{offset, recordfile.HeaderSize})
		if err != nil || b[0] != blockFrame {
			return blocks, err == nil && b[0] == bucketFrame
		}
		at := frameRef{offset, recordfile.FrameSize(b)}
		blocks = append(blocks, blockRef{frameRef: at})
		offset += at.size
	}
	return blocks, true
}
