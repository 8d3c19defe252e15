package cache

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
)

// maxEntry bounds an entry's value. No object of Discord's comes near it.
const maxEntry = 64 << 20

// ErrCorrupt is returned for a snapshot that WriteTo didn't write.
var ErrCorrupt = errors.New("cache: corrupt snapshot")

// errEntry is returned for an entry that contradicts itself or an earlier one.
var errEntry = fmt.Errorf("%w: invalid cached object", ErrCorrupt)

// Read reads a snapshot of a cache, and then puts the policies in force. The policies should be those under which the
// snapshot was written. If they aren't, Sweep drops the excess. Read stops at the snapshot's end if r is an
// io.ByteScanner (a *bufio.Reader, say), and never allocates much more than it has read. The result has the digest of
// the cache that was written, unless a sweep begins.
func Read(r io.Reader, p Policies) (*Cache, error) {
	in, ok := r.(source)
	if !ok {
		in = bufio.NewReaderSize(r, 256<<10)
	}
	var all Policies
	for i := range all {
		all[i].Mode = On
	}
	rd := &reader{in: in, objectLoader: objectLoader{c: New(all)}}
	if err := rd.read(); err != nil {
		return nil, err
	}
	for i := range rd.c.tables {
		t := &rd.c.tables[i]
		t.policy = p[i]
		t.reorder()
		mustEmpty := t.policy.Mode == Off && t.recs.len() > 0
		needsSweep := mustEmpty || t.exceeds()
		if needsSweep && !t.sweep.active {
			rd.c.by.setSweep(t, sweep{active: true})
		}
	}
	return rd.c, nil
}

// source is what a snapshot is read from.
type source interface {
	io.Reader
	io.ByteScanner
}

// reader reads one snapshot.
type reader struct {
	in     source
	tag    uint8  // the tag of the last entry
	last   key    // the key of the last entry
	any    bool   // an entry with this tag came before
	newest uint64 // the highest write number
	buf    []byte
	objectLoader
}

// read reads the whole snapshot into r.c.
func (r *reader) read() error {
	var head [len(magic)]byte
	if _, err := io.ReadFull(r.in, head[:]); err != nil {
		return corrupt(err)
	}
	r.packed = string(head[:]) == magicPacked
	if !r.packed && string(head[:]) != magic {
		return fmt.Errorf("%w: invalid header", ErrCorrupt)
	}
	for {
		tag, err := r.in.ReadByte()
		if err != nil {
			return corrupt(err)
		}
		if tag == tagEnd {
			return r.finish()
		}
		if err := r.entry(tag); err != nil {
			return err
		}
	}
}

// corrupt turns an early end of the source into ErrCorrupt.
func corrupt(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("%w: truncated", ErrCorrupt)
	}
	return err
}

// numbers reads uvarints.
func (r *reader) numbers(dst ...*uint64) error {
	if in, ok := r.in.(*bufio.Reader); ok && bufferedNumbers(in, dst) {
		return nil
	}
	for _, d := range dst {
		n, err := binary.ReadUvarint(r.in)
		if err != nil {
			if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
				return corrupt(err)
			}
			return fmt.Errorf("%w: %w", ErrCorrupt, err)
		}
		*d = n
	}
	return nil
}

// bufferedNumbers is a faster form of reader.numbers, without a call for each byte. Unless all numbers are valid and in
// the buffer, it reads nothing and reports false.
func bufferedNumbers(in *bufio.Reader, dst []*uint64) bool {
	b, _ := in.Peek(in.Buffered())
	used := 0
	for _, d := range dst {
		n, size := binary.Uvarint(b[used:])
		if size <= 0 {
			return false
		}
		*d = n
		used += size
	}
	_, _ = in.Discard(used) // they are buffered
	return true
}

// entry reads one entry and stores it.
func (r *reader) entry(tag uint8) error {
	var k key
	var seq, size uint64
	if err := r.numbers(&k.a, &k.b, &seq, &size); err != nil {
		return err
	}
	if tag != r.tag {
		r.any = false
	}
	outOfOrder := r.any && !r.last.less(k)
	if tag < r.tag || outOfOrder || size > maxEntry {
		return fmt.Errorf("%w: cached objects are out of order or too large", ErrCorrupt)
	}
	r.tag = tag
	r.last = k
	r.any = true
	r.newest = max(r.newest, seq)
	if tag < uint8(kindCount) {
		l, err := r.batchFor(Kind(tag))
		if err != nil {
			return err
		}
		from := len(l.texts)
		if l.texts, err = r.value(l.texts, int(size)); err != nil {
			return err
		}
		if l.packed && !r.stream.Note(l.texts[from:]) {
			return errEntry
		}
		l.keys = append(l.keys, k)
		l.seqs = append(l.seqs, seq)
		l.ends = append(l.ends, len(l.texts))
		return nil
	}
	if err := r.end(); err != nil {
		return err
	}
	var err error
	if r.buf, err = r.value(r.buf[:0], int(size)); err != nil {
		return err
	}
	if !r.c.by.restore(tag, k, string(r.buf)) {
		return errEntry
	}
	return nil
}

// value appends a value to buf in steps, so that a false length costs no memory.
func (r *reader) value(buf []byte, size int) ([]byte, error) {
	const step = 64 << 10
	for end := len(buf) + size; len(buf) < end; {
		from := len(buf)
		buf = append(buf, make([]byte, min(end-from, step))...)
		if _, err := io.ReadFull(r.in, buf[from:]); err != nil {
			return buf, corrupt(err)
		}
	}
	return buf, nil
}

// restore stores an entry that isn't a Discord object. It returns false if the entry is invalid.
func (c *writer) restore(tag uint8, k key, val string) bool {
	switch {
	case tag == tagGuildShard && len(val) == 9 && val[8] <= 1:
		h := decodeGuildShard(raw(val))
		c.stores.guildShards.set(k, h)
		c.index.addGuild(h)
	case tag == tagSelf && k == key{} && val != "":
		c.stores.self = val
	case tag == tagUnverified && val == "":
		c.stores.unverified.set(k, struct{}{})
	case tag == tagChunks && len(val) == 8:
		c.stores.chunks.set(k, binary.LittleEndian.Uint64([]byte(val)))
	case tag == tagLasts && len(val) == 8 && c.index.channels.has(k):
		c.stores.lastMessages.set(k, binary.LittleEndian.Uint64([]byte(val)))
	case tag == tagSweep && k.a < uint64(kindCount) && k.b == 0:
		s, ok := decodeSweep(val)
		if !ok {
			return false
		}
		c.tables[k.a].sweep = s
	default:
		return false
	}
	c.hash(tag, k, val)
	return true
}

// finish reads what follows the entries and compares the digest.
func (r *reader) finish() error {
	if err := r.end(); err != nil {
		return err
	}
	counts := make([]*uint64, 0, kindCount+1)
	counts = append(counts, &r.c.seq)
	for i := range r.c.tables {
		counts = append(counts, &r.c.tables[i].evicted)
	}
	if err := r.numbers(counts...); err != nil {
		return err
	}
	var b [16]byte
	if _, err := io.ReadFull(r.in, b[:]); err != nil {
		return corrupt(err)
	}
	want := Digest{Hi: binary.LittleEndian.Uint64(b[:]), Lo: binary.LittleEndian.Uint64(b[8:])}
	if r.newest > r.c.seq || r.c.seq == math.MaxUint64 || want != r.c.sum {
		return fmt.Errorf("%w: checksum mismatch", ErrCorrupt)
	}
	return nil
}
