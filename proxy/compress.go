package proxy

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/klauspost/compress/flate"
)

// packer turns gateway messages into WebSocket messages, with the connection's compression. A message comes in two
// parts: a head, which has the client's own sequence number, and a body, which may already have been compressed for
// another client.
type packer interface {
	// pack returns the WebSocket message; it is valid until the next call.
	pack(head []byte, b *body) ([]byte, error)
	// binary reports whether the WebSocket messages are binary, not text.
	binary() bool
	close()
}

// body is the part of a message that clients share: a dispatch's d with the closing brace, or the whole of any other
// payload.
type body struct {
	d      []byte
	closed bool       // d includes the closing brace
	shared *deflation // caches the compressed body for all clients; nil if only one client gets the body
}

// append appends the body to dst, with its closing brace.
func (b *body) append(dst []byte) []byte {
	dst = append(dst, b.d...)
	if !b.closed {
		dst = append(dst, '}')
	}
	return dst
}

// newPacker returns the packer for a transport compression (events/gateway.mdx, "Transport Compression"). The names ""
// and "none" stand for no compression.
func (s *Server) newPacker(name string) (packer, error) {
	switch name {
	case "", "none":
		return &plainPacker{}, nil
	case "zlib-stream":
		return &zlibPacker{}, nil
	case "zstd-stream":
		return &zstdPacker{streams: s.zstd}, nil
	}
	return nil, fmt.Errorf("unsupported compress=%.20q: omit it, or use zlib-stream or zstd-stream", name)
}

// keepBytes is the largest buffer that is reused for the next message.
const keepBytes = 16 << 10

// recycle empties b for reuse, or drops it if it has grown large.
func recycle(b []byte) []byte {
	if cap(b) > keepBytes {
		return nil
	}
	return b[:0]
}

// plainPacker doesn't compress.
type plainPacker struct{ buf []byte }

func (p *plainPacker) pack(head []byte, b *body) ([]byte, error) {
	p.buf = b.append(append(recycle(p.buf), head...))
	return p.buf, nil
}

func (*plainPacker) binary() bool { return false }
func (*plainPacker) close()       {}

// zlibPacker writes a zlib stream without references to earlier messages: the head is a stored block, and
// the body is compressed on its own. So a client needs no memory for a window, and one compressed body
// serves all clients.
type zlibPacker struct {
	begun bool
	buf   []byte
}

// zlibHeader begins a zlib stream with a window of 32 KiB (RFC 1950, 2.2).
var zlibHeader = []byte{0x78, 0x01}

func (p *zlibPacker) pack(head []byte, b *body) ([]byte, error) {
	p.buf = recycle(p.buf)
	if !p.begun {
		p.buf = append(p.buf, zlibHeader...)
		p.begun = true
	}
	if len(head) > 0 {
		// The header of a stored block (RFC 1951, 3.2.4). A head is far below such a block's limit of 65,535 bytes.
		p.buf = append(p.buf, 0)
		p.buf = binary.LittleEndian.AppendUint16(p.buf, uint16(len(head)))
		p.buf = binary.LittleEndian.AppendUint16(p.buf, ^uint16(len(head)))
		p.buf = append(p.buf, head...)
	}
	z, err := b.deflated()
	p.buf = append(p.buf, z...)
	return p.buf, err
}

func (*zlibPacker) binary() bool { return true }
func (*zlibPacker) close()       {}

// deflated returns the body as byte-aligned deflate blocks.
func (b *body) deflated() ([]byte, error) {
	if b.shared == nil {
		return deflate(b.append(nil))
	}
	b.shared.zlib.Do(func() { b.shared.z, b.shared.err = deflate(b.append(nil)) })
	return b.shared.z, b.shared.err
}

func deflate(p []byte) ([]byte, error) {
	out := bytes.NewBuffer(make([]byte, 0, len(p)/2+16))
	err := flate.StatelessDeflate(out, p, false, nil)
	return out.Bytes(), err
}
