package versions

import (
	"context"
	"crypto/cipher"
	"encoding/binary"
	"errors"
	"strconv"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/storage/recordfile"
)

const (
	// writeEvery is the pause between two looks for versions whose second is over.
	writeEvery = time.Second
	// retryAfter is the pause after a version couldn't be written, since the next attempt writes all of the files.
	retryAfter = time.Minute
	// leastPatchBytes is how much a segment's later versions may take, even if its first is small.
	leastPatchBytes = 32 << 20
	// maxVersions bounds the time to read a segment: each version of a large database takes about 0.1 ms.
	maxVersions = 30_000
	// writtenFile has the value for queue.written. If that is wrong, the history gets a gap and no wrong version.
	writtenFile = "written"
)

// Options configure a Store. All fields are required.
type Options struct {
	Folder recordfile.Folder
	// Cipher returns the cipher for a purpose, which draws its own nonces.
	Cipher func(purpose string) cipher.AEAD
	// Reach is how far back the history goes at least, if the disk has room.
	Reach time.Duration
	// Spare returns how many more bytes the history may take, or how many it has to give up, as a negative number.
	Spare func() int64
	Log   *zap.Logger
}

// Store records the versions of all bots' files on one node. Its methods are safe for concurrent use.
type Store struct {
	o     Options
	queue queue
	wake  chan struct{} // capacity 1

	writing    sync.Mutex // held by whoever writes the folder, and guards what follows. Note never takes it
	isLoaded   bool
	tracks     map[string]*track // by bot
	lastNumber uint64            // of a segment
	hasFailed  bool              // the last version couldn't be written
}

// track is the history of one bot.
type track struct {
	segments []*segment // the oldest first
	// current is the last version that the queue has handed over.
	current Version
	// isLinked means that the last segment has all versions up to current.
	isLinked   bool
	unlinkedAt time.Time
	retryAt    time.Time
}

// Open returns the store in a folder. It leaves the reading of the segments to Run.
func Open(o Options) *Store {
	s := &Store{o: o, wake: make(chan struct{}, 1)}
	s.queue.lines = map[string]*line{}
	if file, err := o.Folder.Open(writtenFile); err == nil {
		defer file.Close()
		b := make([]byte, 8)
		if _, err := file.ReadAt(b, 0); err == nil {
			s.queue.written = binary.LittleEndian.Uint64(b)
		}
	}
	return s
}

// Note is told the files of all bots that have any, after each entry of the log and after each snapshot that is loaded.
// at is as Version.At. Note doesn't block, and doesn't keep the slice.
func (s *Store) Note(index uint64, at int64, all []Version) {
	if s.queue.note(index, at, all) {
		select {
		case s.wake <- struct{}{}:
		default:
		}
	}
}

// Run writes the versions, and removes old ones, until ctx ends.
func (s *Store) Run(ctx context.Context) {
	tick := pause.NewTicker(writeEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.wake:
		case <-tick.C:
		}
		s.writing.Lock()
		s.write(time.Now().UnixMilli())
		s.writing.Unlock()
	}
}

// Flush writes all versions that wait.
func (s *Store) Flush() {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.write(0)
}

// write writes what queue.take returns for a time.
func (s *Store) write(now int64) {
	if err := s.load(); err != nil {
		s.report(err)
		return
	}
	b := s.queue.take(now)
	for i := range b.versions {
		s.record(&b.versions[i])
		b.versions[i] = waiting{} // frees its memory
	}
	knowsBots := b.at != 0 && b.index >= s.queue.written // not while a restart applies the log again
	for _, t := range s.tracks {
		s.renew(t, b.at)
		s.expire(t, knowsBots)
	}
	s.makeRoom(0)
	if len(b.versions) > 0 && s.lastNumber > 0 {
		_ = s.o.Folder.Write(writtenFile, 0, binary.LittleEndian.AppendUint64(nil, b.index)) // it only saves work
	}
}

// load reads the segments, unless it has done so before.
func (s *Store) load() error {
	if s.isLoaded {
		return nil
	}
	s.tracks = map[string]*track{}
	names, err := s.o.Folder.Names()
	if err != nil {
		return err
	}
	for _, name := range names {
		if number, err := strconv.ParseUint(name, 10, 64); err == nil {
			s.lastNumber = number
			s.loadSegment(number)
		}
	}
	s.isLoaded = true
	return nil
}

// loadSegment adds a segment to its track. What can't be read of it is a gap.
func (s *Store) loadSegment(number uint64) {
	g := &segment{number: number, cipher: s.cipherOf(number), isTorn: true}
	file, err := s.o.Folder.Open(segmentName(number))
	if err == nil {
		err = g.scan(file)
		file.Close()
	}
	if err != nil {
		s.report(err)
	}
	if g.size == 0 {
		s.removeFile(g)
		return
	}
	t := s.track(g.last.Bot)
	if earlier := t.last(); earlier != nil && earlier.last.Index == g.EarlierIndex {
		earlier.until = max(earlier.until, g.EarlierUntil)
	}
	t.segments = append(t.segments, g)
}

func (s *Store) cipherOf(segment uint64) cipher.AEAD {
	return s.o.Cipher("file history " + segmentName(segment))
}

func (s *Store) track(bot string) *track {
	if s.tracks[bot] == nil {
		s.tracks[bot] = &track{unlinkedAt: time.Now()}
	}
	return s.tracks[bot]
}

// last returns the newest segment, or nil.
func (t *track) last() *segment {
	if len(t.segments) == 0 {
		return nil
	}
	return t.segments[len(t.segments)-1]
}

// holdsUntil notes that the files haven't changed from t.current up to a time.
func (t *track) holdsUntil(at int64) {
	if t.isLinked && t.last().endsWith(&t.current) { // otherwise the log is being applied again
		t.last().until = max(t.last().until, at)
	}
}

func (t *track) unlink() {
	if t.isLinked {
		t.isLinked = false
		t.unlinkedAt = time.Now()
	}
}

// record adds a version to its bot's history, unless that has it.
func (s *Store) record(w *waiting) {
	t := s.track(w.Bot)
	t.holdsUntil(w.earlierUntil)
	if w.followsBreak {
		t.unlink()
	}
	before := t.current
	t.current = w.Version
	g := t.last()
	isReplayed := g != nil && w.Index <= g.last.Index
	isUnchanged := g != nil && g.endsWith(&w.Version) && !w.isAfterJump
	switch {
	case isReplayed, isUnchanged:
		t.isLinked = true
	case w.At == 0:
		t.unlink()
	case t.isLinked && g.takes(&before, w):
		err := g.write(s.o.Folder, &before, &w.Version, record{BeginsRelease: w.beginsRelease})
		s.settle(t, err)
	default:
		s.beginSegment(t, record{BeginsRelease: w.beginsRelease})
	}
}

// takes reports whether a version can be appended to the segment. A long segment would be slow to read, and much would
// go with it when the disk is low.
func (g *segment) takes(before *Version, w *waiting) bool {
	isLarge := g.size-g.firstSize > max(2*before.Set.Size(), leastPatchBytes)
	isLong := isLarge || g.versions >= maxVersions
	return !g.isTorn && !isLong && !w.isRewrite && g.endsWith(before) && w.At >= g.last.At
}

// renew begins a new segment with the current files, if the last one is old or lacks them. at is the time up to which
// they are known to be current.
func (s *Store) renew(t *track, at int64) {
	t.holdsUntil(at)
	if t.current.At == 0 {
		return
	}
	if g := t.last(); t.isLinked {
		isOld := time.Since(g.Created).Abs() >= s.segmentTime()
		if !isOld || !g.endsWith(&t.current) {
			return
		}
	}
	t.current.At = max(t.current.At, at)
	s.beginSegment(t, record{})
}

var errNoRoom = errors.New("the disk is low")

// beginSegment writes t.current as the first version of a new segment.
func (s *Store) beginSegment(t *track, r record) {
	if time.Now().Before(t.retryAt) {
		t.unlink()
		return
	}
	if !s.makeRoom(t.current.Set.Size() + 1) {
		s.settle(t, errNoRoom)
		return
	}
	r.Opening = &opening{Created: time.Now()}
	if earlier := t.last(); earlier != nil {
		r.Opening.EarlierIndex = earlier.last.Index
		r.Opening.EarlierUntil = earlier.until
	}
	s.lastNumber++
	g := &segment{number: s.lastNumber, cipher: s.cipherOf(s.lastNumber)}
	err := g.write(s.o.Folder, new(Version), &t.current, r)
	if err == nil {
		t.segments = append(t.segments, g)
	} else {
		s.removeFile(g)
	}
	s.settle(t, err)
}

// settle notes the result of writing t.current.
func (s *Store) settle(t *track, err error) {
	if err == nil {
		t.isLinked = true
		s.hasFailed = false
		return
	}
	t.unlink()
	t.retryAt = time.Now().Add(retryAfter)
	s.report(err)
}

// report logs the first of a series of failures.
func (s *Store) report(err error) {
	if !s.hasFailed {
		s.o.Log.Warn("can't keep the history of the bot's files on this node",
			zap.String("code", "file_history_failed"), zap.Error(err))
	}
	s.hasFailed = true
}

// Span is a time of which a node has every second's version of a bot's files.
type Span struct {
	Segment    uint64
	Size       int64
	FirstIndex uint64
	// From and Until are in Unix milliseconds, and both belong to the span.
	From, Until int64
	// IsCurrent means that the span goes on up to the last entry that the node has applied.
	IsCurrent bool
	Releases  []Release
}

// Spans returns what the store has of a bot, the oldest first. It includes all that was noted before the call.
func (s *Store) Spans(bot string) (spans []Span) {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.write(0)
	t := s.tracks[bot]
	if t == nil {
		return nil
	}
	for _, g := range t.segments {
		spans = append(spans, Span{
			Segment: g.number, Size: g.size, FirstIndex: g.firstIndex, From: g.firstAt, Until: g.until,
			IsCurrent: t.isLinked && g == t.last(), Releases: g.releases,
		})
	}
	return spans
}
