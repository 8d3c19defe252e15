package cache

import (
	"bufio"
	"encoding/binary"
	"io"
	"sync"

	"github.com/botnode/botnode/cache/internal/packed"
)

// A snapshot of a cache begins with one of these strings, whose last byte is the format's version. In the first format
// all objects are JSON. In the second format, the objects of the kinds listed in dense are records of a stream of
// package packed.
const (
	magic       = "bncache\x01"
	magicPacked = "bncache\x02"
)

// tagEnd follows the last entry.
const tagEnd = 0xff

// view is the saved part of a cache at one moment.
type view struct {
	recs    [kindCount]tree[rec]
	evicted [kindCount]uint64
	sweeps  [kindCount]sweep
	stores  stores
	seq     uint64
	sum     Digest
}

// view returns a view that is valid until the next write.
func (c *Cache) view() view {
	s := &c.stores
	v := view{seq: c.seq, sum: c.sum, stores: stores{
		guildShards: s.guildShards.view(), unverified: s.unverified.view(), chunks: s.chunks.view(),
		lastMessages: s.lastMessages.view(), self: s.self,
	}}
	for i := range c.tables {
		t := &c.tables[i]
		v.recs[i] = t.recs.view()
		v.evicted[i] = t.evicted
		v.sweeps[i] = t.sweep
	}
	return v
}

// entries calls yield for every entry, in ascending order of tags, and of keys within a tag. val is valid until yield
// returns. Objects of the dense kinds are encoded by stream, unless stream is nil.
func (v *view) entries(stream *packed.Encoder, yield func(tag uint8, k key, val string, seq uint64) bool) {
	var buf []byte // reused, to avoid garbage for each of a million texts
	for kind := range v.recs {
		v.recs[kind].ascend(key{}, func(k key, r rec) bool {
			if stream != nil && dense[kind] {
				buf = stream.Append(buf[:0], r.text)
			} else {
				buf = r.text.Append(buf[:0])
			}
			return yield(uint8(kind), k, borrow(buf), r.seq)
		})
	}
	v.stores.guildShards.ascend(key{}, func(k key, h guildShard) bool { return yield(tagGuildShard, k, h.encode(), 0) })
	if v.stores.self != "" {
		yield(tagSelf, key{}, v.stores.self, 0)
	}
	v.stores.unverified.ascend(key{}, func(k key, _ struct{}) bool { return yield(tagUnverified, k, "", 0) })
	v.stores.chunks.ascend(key{}, func(k key, n uint64) bool { return yield(tagChunks, k, encodeCount(n), 0) })
	v.stores.lastMessages.ascend(key{}, func(k key, n uint64) bool { return yield(tagLasts, k, encodeCount(n), 0) })
	for kind, s := range v.sweeps {
		if s.active {
			yield(tagSweep, key{uint64(kind), 0}, s.encode(), 0)
		}
	}
}

// Capture is a cache as it was at one moment. It needs no lock: the live cache copies shared pages
// before it writes to them.
type Capture struct {
	mu sync.Mutex // guards v against Release during WriteTo
	v  *view
}

// Capture captures the cache. That takes microseconds whatever the size. Later writes copy the tree nodes that they
// touch, once each. Any number of captures may be alive. Each keeps the pages that it shares from being garbage
// collected.
func (c *Cache) Capture() *Capture {
	v := c.view()
	for i := range c.tables {
		c.tables[i].recs.capture()
	}
	c.stores.guildShards.capture()
	c.stores.unverified.capture()
	c.stores.chunks.capture()
	c.stores.lastMessages.capture()
	return &Capture{v: &v}
}

// Release lets go of the captured state. It may be called again, and while
// WriteTo runs, which then still finishes.
func (cp *Capture) Release() {
	cp.mu.Lock()
	defer cp.mu.Unlock()
	cp.v = nil
}

// held returns the captured state, or nil after Release.
func (cp *Capture) held() *view {
	cp.mu.Lock()
	defer cp.mu.Unlock()
	return cp.v
}

// WriteTo writes a snapshot. Equal caches write equal bytes. It may run while the
// live cache changes. After Release it writes nothing and returns io.ErrClosedPipe.
func (cp *Capture) WriteTo(w io.Writer) (int64, error) { return cp.write(w, magic, nil) }

// WritePacked is WriteTo in the second format, which is smaller, and quicker to write and to read.
func (cp *Capture) WritePacked(w io.Writer) (int64, error) {
	return cp.write(w, magicPacked, new(packed.Encoder))
}

func (cp *Capture) write(w io.Writer, format string, stream *packed.Encoder) (int64, error) {
	v := cp.held()
	if v == nil {
		return 0, io.ErrClosedPipe
	}
	out := &counter{w: bufio.NewWriterSize(w, 256<<10)}
	out.string(format)
	v.entries(stream, func(tag uint8, k key, val string, seq uint64) bool {
		out.entry(tag, k, val, seq)
		return out.err == nil
	})
	out.bytes([]byte{tagEnd})
	out.uvarint(v.seq)
	for _, n := range v.evicted {
		out.uvarint(n)
	}
	out.bytes(binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, v.sum.Hi), v.sum.Lo))
	if out.err == nil {
		out.err = out.w.Flush()
	}
	return out.n - int64(out.w.Buffered()), out.err
}

// counter counts what it writes and remembers the first error.
type counter struct {
	w   *bufio.Writer
	n   int64
	err error
	buf []byte
}

// entry writes one entry: tag, key, write number, length, value.
func (c *counter) entry(tag uint8, k key, val string, seq uint64) {
	b := append(c.buf[:0], tag)
	b = binary.AppendUvarint(b, k.a)
	b = binary.AppendUvarint(b, k.b)
	b = binary.AppendUvarint(b, seq)
	c.buf = binary.AppendUvarint(b, uint64(len(val)))
	c.bytes(c.buf)
	c.string(val)
}

func (c *counter) uvarint(n uint64) { c.bytes(binary.AppendUvarint(nil, n)) }

func (c *counter) bytes(b []byte) {
	if c.err == nil {
		var n int
		n, c.err = c.w.Write(b)
		c.n += int64(n)
	}
}

func (c *counter) string(s string) {
	if c.err == nil {
		var n int
		n, c.err = c.w.WriteString(s)
		c.n += int64(n)
	}
}
