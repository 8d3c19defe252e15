package fsm

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"slices"

	"github.com/klauspost/compress/s2"
	"github.com/zeebo/xxh3"
)

// WriteTo writes the snapshot. It runs beside Apply without holding it up, and
// writes equal bytes for equal states.
func (c *Capture) WriteTo(to io.Writer) (int64, error) {
	count := &counter{w: to}
	if _, err := count.Write(append([]byte(snapshotMagic), c.format)); err != nil {
		return count.n, err
	}
	packed := s2.NewWriter(count, s2.WriterConcurrency(1), s2.WriterBlockSize(256<<10))
	w := &sectionWriter{w: bufio.NewWriterSize(packed, 64<<10), hash: xxh3.New()}
	c.writeHead(w)
	for i := range c.bots {
		c.bots[i].write(w, c.format)
	}
	sum := w.hash.Sum128().Bytes()
	w.section(sectionEnd)
	w.chunk(sum[:])
	w.end()
	if w.err == nil {
		w.err = w.w.Flush()
	}
	if err := packed.Close(); w.err == nil {
		w.err = err
	}
	return count.n, w.err
}

func (c *Capture) writeHead(w *sectionWriter) {
	var head writer
	point := HashPoint{Index: c.index, Digest: c.digest}
	point.wire(writing(&head))
	w.section(sectionHead)
	w.chunk(head.b)
	w.chunk(c.metadata)
	w.end()
}

// write writes all sections of one bot.
func (b *botCapture) write(w *sectionWriter, format byte) {
	for _, tree := range b.pending {
		w.entries(sectionPending, tree)
	}
	w.entries(sectionRetained, b.retained)
	w.section(sectionDead)
	b.dead.Scan(func(_ uint64, d *DeadLetter) bool {
		return w.item(func(x codec) {
			d.Entry.wire(x)
			x.string(&d.Err)
		})
	})
	w.end()
	w.section(sectionKV)
	b.items.Scan(func(key string, item KVItem) bool {
		saved := savedItem{bot: b.name, key: key, KVItem: item}
		return w.item(saved.wire)
	})
	b.answers.Scan(func(_ string, a storedAnswer) bool {
		return w.item(a.asItem(b.name).wire)
	})
	w.end()
	if b.interactions.Len() > 0 {
		w.section(sectionInteractions)
		b.interactions.Scan(func(_ uint64, n storedInteraction) bool {
			return w.item(func(x codec) {
				x.string(&b.name)
				n.wire(x)
			})
		})
		w.end()
	}
	if len(b.arrivals) > 0 {
		w.section(sectionArrivals)
		for i := range b.arrivals {
			b.arrivals[i].write(w)
		}
		w.end()
	}
	b.fragments.write(w)
	w.section(sectionCache)
	w.chunk([]byte(b.name))
	writeCache := b.cache.WriteTo
	if format == formatPacked {
		writeCache = b.cache.WritePacked
	}
	if _, err := writeCache(chunkWriter{w}); err != nil && w.err == nil {
		w.err = err
	}
	w.end()
	b.writeCheckpoints(w)
	b.writeFiles(w)
	b.errors.write(w, b.name)
}

// sectionWriter frames the sections of a snapshot, and hashes what it writes. After its first error it writes nothing
// more, and keeps that error.
type sectionWriter struct {
	w    *bufio.Writer
	hash *xxh3.Hasher
	buf  writer // for item
	err  error
}

func (w *sectionWriter) write(b []byte) {
	if w.err == nil {
		_, w.err = w.w.Write(b)
		_, _ = w.hash.Write(b) // a hash never fails
	}
}

func (w *sectionWriter) section(id byte) { w.write([]byte{id}) }
func (w *sectionWriter) end()            { w.write([]byte{0}) }

// chunk writes one chunk, and reports whether writing can go on.
func (w *sectionWriter) chunk(b []byte) bool {
	if len(b) > maxChunk && w.err == nil {
		// Better no snapshot than one that can't be read.
		w.err = fmt.Errorf("fsm: a record of %d bytes is too large for a snapshot", len(b))
	}
	if len(b) > 0 {
		var n [binary.MaxVarintLen64]byte
		w.write(n[:binary.PutUvarint(n[:], uint64(len(b)))])
		w.write(b)
	}
	return w.err == nil
}

// item writes a chunk with the fields that wire lists.
func (w *sectionWriter) item(wire func(codec)) bool {
	w.buf.b = w.buf.b[:0]
	wire(writing(&w.buf))
	return w.chunk(w.buf.b)
}

func (w *sectionWriter) entries(id byte, tree pendingTree) {
	w.section(id)
	tree.Scan(func(_ uint64, e *Entry) bool { return w.item(e.wire) })
	w.end()
}

// chunkWriter makes chunks of a stream.
type chunkWriter struct{ w *sectionWriter }

func (c chunkWriter) Write(b []byte) (int, error) {
	for piece := range slices.Chunk(b, streamChunk) {
		c.w.chunk(piece)
	}
	return len(b), c.w.err
}

type counter struct {
	w io.Writer
	n int64
}

func (c *counter) Write(b []byte) (int, error) {
	n, err := c.w.Write(b)
	c.n += int64(n)
	return n, err
}
