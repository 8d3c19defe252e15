package gateway

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/zstd"

	"github.com/botnode/botnode/internal/base/bigbuf"
)

// Compression is the transport compression of a connection
// (events/gateway.mdx, "Transport Compression").
type Compression int

// The transport compressions. ZstdStream costs a quarter of ZlibStream's CPU.
const (
	None Compression = iota
	ZlibStream
	ZstdStream
)

// String is the value of the query parameter "compress", empty for None.
func (c Compression) String() string {
	switch c {
	case ZlibStream:
		return "zlib-stream"
	case ZstdStream:
		return "zstd-stream"
	case None:
	}
	return ""
}

var (
	// ErrTooBig means that a message is larger than Options.MaxMessage.
	ErrTooBig = errors.New("message too big")
	// ErrStream means that the compressed stream is corrupt. The connection cannot recover from that.
	ErrStream = errors.New("bad compressed stream")
)

const (
	deflateWindow = 32 << 10  // what the next zlib message may refer back to
	zstdBlock     = 128 << 10 // the largest output of one zstd block
	zstdWindow    = 32 << 20  // the largest window we are ready to hold
	keepCapacity  = 1 << 20   // larger buffers are released after use
)

// zlibSuffix ends each message of a zlib-stream, a sync flush.
var zlibSuffix = []byte{0x00, 0x00, 0xff, 0xff}

// inflater turns the WebSocket messages of one connection into gateway messages.
type inflater interface {
	// inflate returns the gateway message that ends with p, or nil if the message continues. The result is
	// valid until the next call. Errors are final.
	inflate(p []byte) ([]byte, error)
	close()
}

func newInflater(c Compression, limit int) (inflater, error) {
	switch c {
	case ZlibStream:
		return &zlibStream{limit: limit}, nil
	case ZstdStream:
		return newZstdStream(limit)
	case None:
		return plain{}, nil
	}
	return nil, fmt.Errorf("unknown compression %d", int(c))
}

type plain struct{}

func (plain) inflate(p []byte) ([]byte, error) { return p, nil }
func (plain) close()                           {}

// zlibStream is one deflate context for the whole connection.
type zlibStream struct {
	limit   int
	partial []byte       // start of a message that spans WebSocket messages
	src     bytes.Reader // an io.ByteReader, or flate would read ahead
	r       io.ReadCloser
	out     []byte // the window before the message, then the message
}

func (z *zlibStream) close() {}

func (z *zlibStream) inflate(p []byte) ([]byte, error) {
	whole := bytes.HasSuffix(p, zlibSuffix)
	if len(z.partial) > 0 || !whole {
		if len(z.partial)+len(p) > z.limit {
			return nil, ErrTooBig
		}
		z.partial = append(z.partial, p...)
		// The suffix itself may be split.
		if !bytes.HasSuffix(z.partial, zlibSuffix) {
			return nil, nil
		}
		p = z.partial
	}
	out, err := z.message(p)
	z.partial = recycle(z.partial)
	return out, err
}

func (z *zlibStream) message(p []byte) ([]byte, error) {
	if z.r == nil {
		if !hasZlibHeader(p) {
			return nil, fmt.Errorf("%w: no zlib header", ErrStream)
		}
		z.src.Reset(p[2:])
		z.r = flate.NewReader(&z.src)
	} else {
		z.src.Reset(p)
	}
	z.slide()
	start := len(z.out)
	for {
		if err := z.grow(start); err != nil {
			return nil, err
		}
		free := z.out[len(z.out):cap(z.out)]
		n, err := z.r.Read(free)
		z.out = z.out[:len(z.out)+n]
		switch {
		case errors.Is(err, io.ErrUnexpectedEOF) && z.src.Len() == 0:
			// The decoder read past the end of the message, which happens when its window fills exactly
			// there. Its error is sticky, so restart it with the same window.
			return z.out[start:], z.restart()
		case err != nil:
			return nil, fmt.Errorf("%w: %w", ErrStream, err)
		case len(z.out)-start > z.limit:
			return nil, ErrTooBig
		case z.src.Len() == 0 && n < len(free):
			return z.out[start:], nil
		}
	}
}

// hasZlibHeader reports whether p begins with a header of RFC 1950 that this decoder supports.
func hasZlibHeader(p []byte) bool {
	if len(p) < 2 {
		return false
	}
	isDeflate := p[0]&0x0f == 8
	checksumHolds := (int(p[0])<<8|int(p[1]))%31 == 0
	hasDictionary := p[1]&0x20 != 0
	return isDeflate && checksumHolds && !hasDictionary
}

// slide moves the last window of output to the front when the buffer is nearly full, so that the window
// before a message is always contiguous. It releases a buffer that a large message has grown.
func (z *zlibStream) slide() {
	if cap(z.out) <= keepCapacity && cap(z.out)-len(z.out) >= deflateWindow {
		return
	}
	window := z.out[max(0, len(z.out)-deflateWindow):]
	if cap(z.out) > keepCapacity || cap(z.out) < 4*deflateWindow {
		z.out = append(make([]byte, 0, 4*deflateWindow), window...)
		return
	}
	z.out = z.out[:copy(z.out[:deflateWindow], window)]
}

// grow makes room for more of the message that begins at start, up to one byte above the limit.
func (z *zlibStream) grow(start int) error {
	if len(z.out) < cap(z.out) {
		return nil
	}
	room := z.limit + 1 - (len(z.out) - start)
	if room <= 0 {
		return ErrTooBig
	}
	z.out = bigbuf.Grow(z.out, min(room, len(z.out)))
	return nil
}

func (z *zlibStream) restart() error {
	window := z.out[max(0, len(z.out)-deflateWindow):]
	if err := z.r.(flate.Resetter).Reset(&z.src, window); err != nil {
		return fmt.Errorf("%w: %w", ErrStream, err)
	}
	return nil
}

// zstdStream decodes one endless frame, in which each WebSocket message carries one gateway message.
type zstdStream struct {
	limit int
	src   bytes.Reader
	r     *zstd.Decoder
	out   []byte
}

func newZstdStream(limit int) (*zstdStream, error) {
	z := &zstdStream{limit: limit}
	// One goroutine: more would read past the message and hit EOF.
	r, err := zstd.NewReader(&z.src,
		zstd.WithDecoderConcurrency(1),
		zstd.WithDecoderLowmem(true),
		zstd.WithDecoderMaxWindow(zstdWindow))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrStream, err)
	}
	z.r = r
	return z, nil
}

func (z *zstdStream) close() { z.r.Close() }

// inflate never lets the decoder read past the message, since the source's EOF would be sticky. The buffer
// always has room for more than a block, so the read that empties the source returns all remaining output.
func (z *zstdStream) inflate(p []byte) ([]byte, error) {
	z.src.Reset(p)
	z.out = recycle(z.out)
	for z.src.Len() > 0 {
		if cap(z.out)-len(z.out) <= zstdBlock {
			// With append's small steps, a message of megabytes would be copied five times.
			more := min(3*len(z.out), z.limit-len(z.out)) + zstdBlock + 1
			z.out = bigbuf.Grow(z.out, more)
		}
		n, err := z.r.Read(z.out[len(z.out):cap(z.out)])
		z.out = z.out[:len(z.out)+n]
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrStream, err)
		}
		if len(z.out) > z.limit {
			return nil, ErrTooBig
		}
	}
	return z.out, nil
}

// recycle empties a buffer for reuse, or drops it if it has grown large.
func recycle(b []byte) []byte {
	if cap(b) > keepCapacity {
		return nil
	}
	return b[:0]
}
