package fsm

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/zeebo/xxh3"
)

// sectionReader reads the sections of a snapshot that a sectionWriter has written. After its first error it reads
// nothing more, and keeps that error.
type sectionReader struct {
	r    *bufio.Reader
	hash *xxh3.Hasher
	buf  bytes.Buffer
	err  error
}

func (r *sectionReader) fail(what string) {
	if r.err == nil {
		r.err = fmt.Errorf("%w: %s", ErrMalformed, what)
	}
}

// failTruncated records the error of a read that ended early.
func (r *sectionReader) failTruncated(err error) {
	if r.err == nil {
		r.err = fmt.Errorf("%w: the snapshot is truncated or damaged: %w", ErrMalformed, err)
	}
}

func (r *sectionReader) byte() byte {
	b, err := r.r.ReadByte()
	if err != nil {
		r.failTruncated(err)
		return 0
	}
	_, _ = r.hash.Write([]byte{b})
	return b
}

// ReadByte implements io.ByteReader over the hashed stream.
func (r *sectionReader) ReadByte() (byte, error) {
	b := r.byte()
	return b, r.err
}

// chunk returns a copy of a section's next chunk, or nil at the section's end.
func (r *sectionReader) chunk() []byte { return bytes.Clone(r.borrow()) }

// borrow is chunk without the copy: the result is valid until the next read.
func (r *sectionReader) borrow() []byte {
	if r.err != nil {
		return nil
	}
	n, err := binary.ReadUvarint(r)
	if err != nil || n > maxChunk {
		r.fail("invalid snapshot chunk size")
		return nil
	}
	if n == 0 {
		return nil
	}
	// Grow the buffer only as bytes arrive: the length isn't trusted.
	r.buf.Reset()
	if _, err := io.CopyN(&r.buf, r.r, int64(n)); err != nil {
		r.failTruncated(err)
		return nil
	}
	_, _ = r.hash.Write(r.buf.Bytes())
	return r.buf.Bytes()
}

// each calls load for every chunk of a section. next returns the chunks, and is either chunk or borrow.
func (r *sectionReader) each(next func() []byte, load func(*reader) error) {
	for b := next(); b != nil; b = next() {
		rd := &reader{b: b}
		err := load(rd)
		if err == nil {
			err = rd.end()
		}
		if err != nil {
			r.err = err
			return
		}
	}
}

// chunkReader reads a section's chunks as one stream.
type chunkReader struct {
	r    *sectionReader
	left []byte
	over bool
}

func (c *chunkReader) Read(p []byte) (int, error) {
	if len(c.left) == 0 && !c.over {
		c.left = c.r.borrow()
		c.over = c.left == nil
	}
	if c.r.err != nil {
		return 0, c.r.err
	}
	if c.over {
		return 0, io.EOF
	}
	n := copy(p, c.left)
	c.left = c.left[n:]
	return n, nil
}
