package fsm

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/s2"
	"github.com/zeebo/xxh3"

	"github.com/botnode/botnode/cache"
)

// ReadSnapshot builds a state from a snapshot, and verifies its checksum, its
// digest, and that nothing follows it. What it allocates is in proportion to
// what it has read.
func ReadSnapshot(from io.Reader) (*State, uint64, error) { return ReadSnapshotWithin(from, nil) }

// ReadSnapshotWithin is ReadSnapshot for untrusted files: a small file may unpack to any size.
// Every roomEvery bytes it calls room with the total so far, and stops if room returns an error.
func ReadSnapshotWithin(from io.Reader, room func(unpacked int64) error) (*State, uint64, error) {
	return readSnapshot(from, readOptions{room: room})
}

// PreviewSnapshot is ReadSnapshotWithin for a reader that only looks at the state. It leaves the caches empty, which
// take most of the time and memory. So it verifies the checksum, but not the digest.
func PreviewSnapshot(from io.Reader, room func(unpacked int64) error) (*State, uint64, error) {
	return readSnapshot(from, readOptions{room: room, skipsCaches: true})
}

// readOptions say how a snapshot is read. All are optional.
type readOptions struct {
	room        func(unpacked int64) error // see ReadSnapshotWithin
	had         func(*Entry) *Entry        // finds entries in memory whose payloads can be shared: see entryLoader
	decoded     *decodedCaches
	skipsCaches bool
}

func readSnapshot(from io.Reader, o readOptions) (*State, uint64, error) {
	if err := readMagic(from); err != nil {
		return nil, 0, err
	}
	m := &meter{from: s2.NewReader(from, s2.ReaderAllocBlock(64<<10)), room: o.room}
	l := &loader{
		sectionReader: sectionReader{r: bufio.NewReaderSize(m, 64<<10), hash: xxh3.New()},
		meter:         m,
		s:             NewState(),
		entries:       entryLoader{had: o.had, names: make(map[string]string)},
		options:       o,
	}
	for !l.over {
		sum := l.hash.Sum128().Bytes()
		id := l.byte()
		if l.err == nil {
			l.section(id, sum[:])
		}
		if m.err != nil {
			return nil, 0, m.err
		}
		if l.err != nil {
			return nil, 0, l.err
		}
	}
	if l.s.Rules > KnownRules {
		return nil, 0, &NewerRulesError{Rules: l.s.Rules}
	}
	if !o.skipsCaches && l.s.Digest() != l.point.Digest {
		return nil, 0, fmt.Errorf("%w: the restored state doesn't match the snapshot's checksum", ErrMalformed)
	}
	return l.s, l.point.Index, nil
}

// roomEvery is how many bytes are unpacked between two calls of room.
const roomEvery = 4 << 20

// meter counts the bytes that are unpacked, and regularly asks the function room whether there may be more. After the
// first refusal every read fails.
type meter struct {
	from        io.Reader
	room        func(int64) error // nil for no limit
	read, asked int64
	err         error
}

// Read implements io.Reader.
func (m *meter) Read(b []byte) (int, error) {
	if m.err != nil {
		return 0, m.err
	}
	n, err := m.from.Read(b)
	_ = m.count(int64(n)) // the next Read returns the error
	return n, err
}

// count adds n bytes to the total. Besides Read, the loader calls it for the files that a small patch expands to.
func (m *meter) count(n int64) error {
	m.read += n
	if m.room != nil && m.err == nil && m.read-m.asked >= roomEvery {
		m.asked = m.read
		m.err = m.room(m.read)
	}
	return m.err
}

func readMagic(from io.Reader) error {
	magic := make([]byte, len(snapshotMagic)+1)
	if _, err := io.ReadFull(from, magic); err != nil {
		return fmt.Errorf("%w: not a snapshot: %w", ErrMalformed, err)
	}
	if string(magic[:len(snapshotMagic)]) != snapshotMagic {
		return fmt.Errorf("%w: not a snapshot", ErrMalformed)
	}
	if v := magic[len(snapshotMagic)]; v != formatJSON && v != formatPacked {
		return fmt.Errorf("%w: unsupported snapshot format %d; this version reads up to %d",
			ErrMalformed, v, formatPacked)
	}
	return nil
}

// loader fills a state with the sections of a snapshot.
type loader struct {
	sectionReader
	meter   *meter
	s       *State
	point   HashPoint // the index and the digest that the head names
	entries entryLoader
	begun   bool // the head was read
	over    bool // the end was read
	options readOptions
}

// section reads one section. sum is the checksum of all sections before it.
func (l *loader) section(id byte, sum []byte) {
	if (id == sectionHead) == l.begun {
		l.fail("snapshot header is missing or repeated")
		return
	}
	if l.options.skipsCaches && (id == sectionCache || id == sectionCheckpoints) {
		l.skip()
		return
	}
	switch id {
	case sectionHead:
		l.begun = true
		l.head()
	case sectionPending, sectionRetained, sectionDead:
		l.each(l.borrow, func(r *reader) error { return l.entries.load(l.s, id, r) })
	case sectionKV:
		l.each(l.chunk, l.s.loadItem)
	case sectionInteractions:
		l.each(l.chunk, l.s.loadInteraction)
	case sectionArrivals:
		l.each(l.chunk, l.s.loadQueuedEvent)
	case sectionFragments:
		l.each(l.chunk, l.s.loadFragments)
	case sectionCache:
		l.caches()
	case sectionCheckpoints:
		l.checkpoints()
	case sectionFiles:
		l.files()
	case sectionErrors:
		l.each(l.chunk, l.s.loadErrors)
	case sectionEnd:
		l.end(sum)
	default:
		l.fail("unknown snapshot section")
	}
}

// head reads the first section: the index, the digest and the metadata.
func (l *loader) head() {
	head := &reader{b: l.chunk()}
	body := &reader{b: l.chunk()}
	l.point.wire(reading(head))
	if head.end() != nil || l.chunk() != nil {
		l.fail("invalid snapshot header")
		return
	}
	l.s.wireMetadata(reading(body))
	if err := body.end(); err != nil && l.err == nil {
		l.err = err
	}
}

// caches reads the caches of one bot.
func (l *loader) caches() {
	b := l.s.bots[string(l.chunk())]
	if b == nil || l.err != nil {
		l.fail("saved caches refer to an unknown bot")
		return
	}
	if decoded := l.options.decoded.of(l.point.Digest, b.Name); decoded != nil {
		b.cache = decoded
		l.skip()
		return
	}
	stream := &chunkReader{r: &l.sectionReader}
	in := bufio.NewReaderSize(stream, 64<<10)
	read, err := cache.Read(in, b.cache.Policies())
	if err != nil {
		l.fail("caches: " + err.Error())
		return
	}
	if _, err := in.ReadByte(); !errors.Is(err, io.EOF) {
		l.fail("unexpected bytes after the snapshot's caches")
	}
	b.cache = read
}

// skip reads the rest of a section only for the checksum.
func (l *loader) skip() {
	_, _ = io.Copy(io.Discard, &chunkReader{r: &l.sectionReader}) // l.err has the error
}

// end reads the last section, compares its checksum with sum, and checks that nothing follows.
func (l *loader) end(sum []byte) {
	if got := l.chunk(); l.err == nil && !bytes.Equal(got, sum) {
		l.fail("snapshot checksum mismatch")
	}
	if l.chunk() != nil {
		l.fail("snapshot checksum is too long")
	}
	if _, err := l.r.ReadByte(); l.err == nil && !errors.Is(err, io.EOF) {
		l.fail("trailing bytes after the snapshot")
	}
	l.over = true
}

// loadItem restores an item of a bot's key-value store from a snapshot. An item with an empty key holds a remembered
// answer.
func (s *State) loadItem(r *reader) error {
	var item savedItem
	item.wire(reading(r))
	b := s.bots[item.bot]
	if b == nil {
		r.fail("stored key refers to an unknown bot")
		return r.err
	}
	if item.key == "" {
		return b.loadAnswer(item.Value)
	}
	b.kv.put(item.key, item.KVItem)
	return nil
}
