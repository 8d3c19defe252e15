package story

import (
	"bytes"
	"context"
	"crypto/cipher"
	"math"
	"slices"
	"time"
)

// Result is what a search has found.
type Result struct {
	// Records begin with the newest event. Those of one event stand together, in the order of their times.
	Records []Record
	// Gaps are those that overlap the query's times.
	Gaps []Gap
}

// search is a search under way.
type search struct {
	want   *head
	query  Query
	times  span // shrinks once enough events are found
	found  *newest
	gaps   []Gap
	reader reader

	pathPart []byte // of query
}

// Search returns the newest events that match, with all of their records, also those that were just recorded. It fails
// only if ctx ends.
func (s *Store) Search(ctx context.Context, q Query) (Result, error) {
	s.flush()
	se := newSearch(q, s.o.Cipher)
	for _, seg := range slices.Backward(s.list()) {
		if ctx.Err() != nil {
			return Result{}, ctx.Err()
		}
		if blocks, ok := s.blocksFor(se, seg); ok {
			se.read(blocks, seg.class)
			se.reader.Close()
		}
	}
	res := Result{Records: se.found.records()}
	for _, g := range slices.Concat(s.gaps(), se.gaps, se.found.cut) {
		g.Node = s.o.Node
		if g.Overlaps(q) {
			res.Gaps = append(res.Gaps, g)
		}
	}
	return res, nil
}

func newSearch(q Query, c cipher.AEAD) *search {
	ev := Event{
		Bot: q.Bot, Guild: q.Guild, Channel: q.Channel, User: q.User, Message: q.Message, Pos: q.Pos, Name: q.Name,
	}
	se := &search{
		want: headOf(&ev), query: q, times: span{nanos(q.Since), math.MaxInt64},
		found: newNewest(q.Limit, maxAnswer), reader: reader{cipher: c}, pathPart: []byte(q.PathPart),
	}
	if !q.Until.IsZero() {
		se.times.until = nanos(q.Until)
	}
	return se
}

// nanos is like UnixNano, but clamps a time that doesn't fit.
func nanos(t time.Time) int64 { return int64(t.Sub(time.Unix(0, 0))) }

func (s *Store) list() []*segment {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.segments)
}

func (s *Store) gaps() []Gap {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	gaps := append(slices.Clone(s.state.Gaps), Gap{Until: now.Add(-s.o.Keep), Cause: Expired})
	if keep := s.o.keep(seen); keep < s.o.Keep {
		gaps = append(gaps, Gap{Until: now.Add(-keep), Cause: Expired, SeenOnly: true})
	}
	return slices.DeleteFunc(gaps, func(g Gap) bool { return g.Cause == Expired && g.Until.Before(s.state.Made) })
}

// blocksFor returns the blocks of a segment that may match. If ok, the search's reader has the file open.
func (s *Store) blocksFor(se *search, seg *segment) (blocks []blockRef, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !seg.span.overlaps(se.times) || !slices.Contains(s.segments, seg) {
		return nil, false
	}
	blocks, err := s.lookUp(&se.reader, seg, se.want)
	if err != nil {
		se.gaps = addGap(se.gaps, seg.span.gap(Damaged, seg.class))
	}
	return blocks, err == nil
}

// lookUp opens a segment's file in r, and returns the blocks that may have a record with want's fields. After an error,
// the file isn't open.
func (s *Store) lookUp(r *reader, seg *segment, want *head) (_ []blockRef, err error) {
	if r.File, err = s.o.Folder.Open(seg.name); err != nil {
		return nil, err
	}
	if b := seg.builder; b != nil {
		return candidates(b.blocks, want, func(i int) ([]byte, error) { return b.index[i], nil }), nil
	}
	t, err := r.table()
	if err != nil {
		r.Close()
		return nil, err
	}
	return candidates(t.blocks, want, func(i int) ([]byte, error) { return r.frame(bucketFrame, t.buckets[i]) }), nil
}

// read takes the matching records of blocks, the newest block first.
func (se *search) read(blocks []blockRef, c class) {
	for _, at := range slices.Backward(blocks) {
		if !at.overlaps(se.times) {
			continue
		}
		block, err := se.reader.block(at.frameRef)
		for r := range records(block) {
			if !se.take(r[lengthSize:]) {
				err = errDamaged
			}
		}
		if err != nil {
			se.gaps = addGap(se.gaps, at.gap(Damaged, c))
		}
	}
}

// take adds an encoded record to the results if it matches the query. It returns false if the record is malformed.
func (se *search) take(b []byte) bool {
	h := parseHead(b)
	if !h.has(se.want) || !se.times.overlaps(span{h.at, h.at}) {
		return true
	}
	if !bytes.Contains(h.name(), se.pathPart) { // the index can't find a part, so this spares most of the decoding
		return true
	}
	r, ok := decodeRecord(b)
	if !ok {
		return false
	}
	q := &se.query
	inGeneration := q.Generation == 0 || q.Generation == r.Event.Generation
	if inGeneration && !q.Excludes(&r.Event) {
		se.found.add(r, len(b))
		se.times.from = max(se.times.from, nanos(se.found.floor))
	}
	return true
}
