package fileset

import (
	"encoding/hex"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"unique"

	"github.com/zeebo/xxh3"
)

// BlockSize is the unit in which versions of a file share memory. Changing it would change every Sum.
const BlockSize = 16 << 10

// A group is a run of blocks that versions share as a whole. Changing its size would change every Sum, too.
const (
	groupBlocks = 64
	groupSize   = groupBlocks * BlockSize
)

// Sum is a hash that identifies contents. It shows accidental differences, and is no defence against forgery.
type Sum [16]byte

// String returns the sum in hexadecimal.
func (s Sum) String() string { return hex.EncodeToString(s[:]) }

func sumOf(b []byte) Sum { return xxh3.Hash128(b).Bytes() }

// Kind says what a File is.
type Kind uint8

// The kinds of file.
const (
	Regular    Kind = iota
	Executable      // a regular file that its owner may execute
	Folder          // has no contents; a set needs such an entry only for a folder without files
	Link            // its contents are the target of a symbolic link
)

// File is an entry of a Set.
type File struct {
	Path string // see CheckPath
	Kind Kind
	Contents
}

// Contents are the immutable bytes of a file. They are kept in blocks, which versions of the file share where they are
// equal. The zero value is empty.
type Contents struct {
	groups []*group // all but the last have groupSize bytes
	size   int64
	sum    Sum
}

// group is a run of blocks. It lets a new version share many blocks, and their sum, in one step.
type group struct {
	blocks []*block // all but a file's last have BlockSize bytes
	sum    Sum
}

type block struct {
	// data is interned, since a node gets the same bytes twice: first from its disk or an upload, and then from the
	// Raft log.
	data unique.Handle[string]
	sum  Sum
}

func (c Contents) blocks() int { return int((c.size + BlockSize - 1) / BlockSize) }

// block returns the block with a number, or nil past the end.
func (c Contents) block(i int) *block {
	if i >= c.blocks() {
		return nil
	}
	return c.groups[i/groupBlocks].blocks[i%groupBlocks]
}

// Size returns the number of bytes.
func (c Contents) Size() int64 { return c.size }

// Sum returns a hash of the bytes.
func (c Contents) Sum() Sum { return c.sum }

// ReadAt implements io.ReaderAt.
func (c Contents) ReadAt(p []byte, at int64) (n int, err error) {
	for n < len(p) {
		pos := at + int64(n)
		if pos < 0 || pos >= c.size {
			return n, io.EOF
		}
		n += copy(p[n:], c.block(int(pos / BlockSize)).data.Value()[pos%BlockSize:])
	}
	return n, nil
}

// Reader returns a reader of the bytes.
func (c Contents) Reader() *io.SectionReader { return io.NewSectionReader(c, 0, c.size) }

// Bytes returns a copy of the bytes.
func (c Contents) Bytes() []byte { return c.slice([]byte{}, 0, c.size) }

// WriteTo implements io.WriterTo. It needs no buffer, which io.Copy would allocate for each of many small files.
func (c Contents) WriteTo(w io.Writer) (written int64, err error) {
	for i := 0; i < c.blocks() && err == nil; i++ {
		var n int
		n, err = io.WriteString(w, c.block(i).data.Value())
		written += int64(n)
	}
	return written, err
}

// slice returns a copy of a range of the bytes, in buf if that has the room. The range may reach past the end.
func (c Contents) slice(buf []byte, from, to int64) []byte {
	size := int(max(min(to, c.size)-from, 0))
	b := slices.Grow(buf[:0], size)[:size]
	_, _ = c.ReadAt(b, from) // b is no longer than what is there, so the read can't fail
	return b
}

// HasPrefix reports whether c begins with all of other.
func (c Contents) HasPrefix(other Contents) bool {
	if other.size > c.size {
		return false
	}
	for i := range other.blocks() {
		own := c.block(i)
		prefix := other.block(i)
		if own.sum != prefix.sum && !strings.HasPrefix(own.data.Value(), prefix.data.Value()) {
			return false
		}
	}
	return true
}

// Of returns contents with a copy of b.
func Of(b []byte) Contents {
	var out builder
	out.write(b)
	return out.contents()
}

// Read reads to the end of r. earlier is an earlier version of the file, or empty. Where the bytes are unchanged, the
// result shares its blocks, which saves time and memory.
func Read(r io.Reader, earlier Contents) (Contents, error) {
	out := builder{earlier: earlier}
	return out.finishWith(r)
}

// Reread is Read for a file whose changes are known. It reads only the blocks with the given numbers, which ascend, and
// everything after the offset from. The rest is taken from the earlier version. The file must be at least from bytes
// long.
func Reread(r io.ReaderAt, earlier Contents, blocks []int64, from int64) (Contents, error) {
	out := builder{earlier: earlier}
	buf := make([]byte, BlockSize)
	end := min(from, earlier.size) / BlockSize
	for _, i := range blocks {
		if i >= end {
			break
		}
		out.copy(earlier, out.size, i*BlockSize)
		if n, err := r.ReadAt(buf, out.size); n < len(buf) {
			return Contents{}, err
		}
		out.write(buf)
	}
	out.copy(earlier, out.size, end*BlockSize)
	return out.finishWith(io.NewSectionReader(r, out.size, MaxBytes+1))
}

// readBuffers keeps each of many small files from costing a buffer.
var readBuffers = sync.Pool{New: func() any { return new(readBuffer) }}

type readBuffer [8 * BlockSize]byte

// finishWith appends the rest of r, and returns the contents.
func (b *builder) finishWith(r io.Reader) (Contents, error) {
	buf := readBuffers.Get().(*readBuffer)
	defer readBuffers.Put(buf)
	for {
		n, err := r.Read(buf[:])
		b.write(buf[:n])
		switch {
		case b.size > MaxBytes:
			return Contents{}, ErrTooLarge
		case errors.Is(err, io.EOF):
			return b.contents(), nil
		case err != nil:
			return Contents{}, err
		}
	}
}
