package fileset

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"io"
	"slices"

	"github.com/zeebo/xxh3"
)

// BlockSize is the unit in which versions of a file share memory. Sums depend on it.
const BlockSize = 16 << 10

// Sum identifies contents. It shows differences, and is no defence against forgery.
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
	Folder          // it has no contents, and is needed only for a folder without files
	Link            // its contents are the target of a symbolic link
)

// File is an entry of a Set.
type File struct {
	Path string // see CheckPath
	Kind Kind
	Contents
}

// Contents are immutable bytes. The zero value is empty.
type Contents struct {
	blocks []*block // all but the last have BlockSize bytes
	size   int64
	sum    Sum
}

type block struct {
	data []byte
	sum  Sum
}

// Size returns the number of bytes.
func (c Contents) Size() int64 { return c.size }

// Sum is equal for equal bytes.
func (c Contents) Sum() Sum { return c.sum }

// ReadAt implements io.ReaderAt.
func (c Contents) ReadAt(p []byte, at int64) (n int, err error) {
	for n < len(p) {
		pos := at + int64(n)
		if pos < 0 || pos >= c.size {
			return n, io.EOF
		}
		n += copy(p[n:], c.blocks[pos/BlockSize].data[pos%BlockSize:])
	}
	return n, nil
}

// Reader returns a reader of the bytes.
func (c Contents) Reader() *io.SectionReader { return io.NewSectionReader(c, 0, c.size) }

// Bytes returns a copy of the bytes.
func (c Contents) Bytes() []byte { return c.slice(0, c.size) }

// slice returns a copy of those bytes of a range that exist.
func (c Contents) slice(from, to int64) []byte {
	b := make([]byte, max(min(to, c.size)-from, 0))
	_, _ = c.ReadAt(b, from) // b ends with the contents
	return b
}

// HasPrefix reports whether c begins with all of other.
func (c Contents) HasPrefix(other Contents) bool {
	return other.size <= c.size && slices.EqualFunc(c.blocks[:len(other.blocks)], other.blocks, func(a, b *block) bool {
		return a.sum == b.sum || bytes.HasPrefix(a.data, b.data)
	})
}

// Of returns contents with a copy of b.
func Of(b []byte) Contents {
	var out builder
	out.write(b)
	return out.contents()
}

// Read reads to the end of r. The result shares the blocks that are unchanged with an earlier version.
func Read(r io.Reader, earlier Contents) (Contents, error) {
	out := builder{earlier: earlier}
	buf := make([]byte, min(earlier.size/BlockSize+1, 8)*BlockSize)
	for {
		n, err := r.Read(buf)
		out.write(buf[:n])
		switch {
		case out.size > MaxBytes:
			return Contents{}, ErrTooLarge
		case errors.Is(err, io.EOF):
			return out.contents(), nil
		case err != nil:
			return Contents{}, err
		}
	}
}

// builder makes Contents from their beginning to their end.
type builder struct {
	earlier Contents
	blocks  []*block
	tail    []byte // less than a block
	size    int64
	copied  int64 // the bytes that copy couldn't share
}

func (b *builder) write(p []byte) {
	b.size += int64(len(p))
	for len(b.tail)+len(p) >= BlockSize {
		n := BlockSize - len(b.tail)
		whole := p[:n]
		if n < BlockSize {
			b.tail = append(b.tail, whole...)
			whole = b.tail
		}
		b.addBlock(whole)
		b.tail, p = b.tail[:0], p[n:]
	}
	b.tail = append(b.tail, p...)
}

func (b *builder) addBlock(data []byte) {
	if i := len(b.blocks); i < len(b.earlier.blocks) && bytes.Equal(b.earlier.blocks[i].data, data) {
		b.blocks = append(b.blocks, b.earlier.blocks[i])
		return
	}
	b.blocks = append(b.blocks, &block{bytes.Clone(data), sumOf(data)})
}

// copy appends a range that c has.
func (b *builder) copy(c Contents, from, to int64) {
	for from < to {
		source := c.blocks[from/BlockSize]
		data := source.data[from%BlockSize:]
		data = data[:min(int64(len(data)), to-from)]
		if len(data) == BlockSize && len(b.tail) == 0 {
			b.blocks, b.size = append(b.blocks, source), b.size+BlockSize
		} else {
			b.write(data)
			b.copied += int64(len(data))
		}
		from += int64(len(data))
	}
}

func (b *builder) contents() Contents {
	if b.size == 0 {
		return Contents{}
	}
	if len(b.tail) > 0 {
		b.addBlock(b.tail)
	}
	sums := binary.AppendVarint(make([]byte, 0, len(Sum{})*(len(b.blocks)+1)), b.size)
	for _, each := range b.blocks {
		sums = append(sums, each.sum[:]...)
	}
	return Contents{b.blocks, b.size, sumOf(sums)}
}
