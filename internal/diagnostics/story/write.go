package story

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/klauspost/compress/s2"

	"github.com/botnode/botnode/internal/storage/recordfile"
)

// blockBytes is the size at which a block ends, before compression. A search reads a whole block for a record.
const blockBytes = 64 << 10

// flush writes what waits and enforces the limits. It returns when the next segment expires; zero for none.
func (s *Store) flush() (next time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return time.Time{}
	}
	waiting, dropped := s.queue.take(s.spare)
	s.spare = waiting
	for _, g := range dropped {
		s.recordGap(g)
	}
	now := time.Now()
	var errs []error
	for c := range classes {
		for rest := waiting[c]; len(rest) > 0; {
			block := firstBlock(rest)
			rest = rest[len(block):]
			err := s.append(c, block, now)
			if err != nil {
				s.recordGap(spanOf(block).gap(WriteFailed, c))
			}
			errs = append(errs, err)
		}
	}
	wrote := len(errs) > 0
	if err := errors.Join(append(errs, s.trim(now), s.save())...); err != nil || wrote {
		s.report(err)
	}
	return s.nextExpiry()
}

func firstBlock(waiting []byte) []byte {
	size := 0
	for r := range records(waiting) {
		size += len(r)
		if size >= blockBytes {
			break
		}
	}
	return waiting[:size]
}

// pack returns a block's frame, which is valid until the next call.
func (s *Store) pack(block []byte) []byte {
	s.packed = s2.Encode(s.packed[:cap(s.packed)], block)
	s.frame = recordfile.AppendFrame(s.frame[:0], s.o.Cipher, blockFrame, s.packed)
	return s.frame
}

func (s *Store) append(c class, block []byte, now time.Time) error {
	if seg := s.current[c]; seg != nil && s.complete(seg, now) {
		if err := s.finish(c); err != nil {
			return err
		}
	}
	if s.current[c] == nil {
		s.begin(c, now)
	}
	seg := s.current[c]
	frame := s.pack(block)
	if err := s.o.Folder.Write(seg.name, seg.size, frame); err != nil {
		if seg.size == 0 {
			err = errors.Join(err, s.remove(seg))
		}
		return err
	}
	seg.builder.add(block, frame)
	seg.span = seg.span.join(seg.builder.blocks[len(seg.builder.blocks)-1].span)
	seg.size = seg.builder.size
	seg.written = now
	seg.builder.written = now
	return nil
}

// complete reports whether a segment takes no more blocks.
func (s *Store) complete(seg *segment, now time.Time) bool {
	return seg.size >= s.o.segmentBytes() || len(seg.builder.blocks) == maxBlocks ||
		now.Sub(seg.begun) >= s.o.segmentTime(seg.class)
}

// segmentName is the format of a segment's file name: when it was begun, in Unix nanoseconds, and its class.
const segmentName = "%019d.%s"

func (s *Store) begin(c class, now time.Time) {
	number := now.UnixNano()
	if n := len(s.segments); n > 0 { // the clock may stand, or go back
		last, _ := parseName(s.segments[n-1].name)
		number = max(number, last.begun.UnixNano()+1)
	}
	s.current[c] = &segment{
		name: fmt.Sprintf(segmentName, number, c), class: c, begun: now, written: now, span: noSpan(),
		builder: new(builder),
	}
	s.segments = append(s.segments, s.current[c])
}

// finish writes the index of a class's current segment.
func (s *Store) finish(c class) error {
	seg := s.current[c]
	if seg == nil {
		return nil
	}
	footer := seg.builder.footer(s.o.Cipher)
	if err := s.o.Folder.Write(seg.name, seg.size, footer); err != nil {
		return err
	}
	seg.size += int64(len(footer))
	seg.builder = nil
	s.current[c] = nil
	return nil
}

func (s *Store) remove(seg *segment) error {
	if err := s.o.Folder.Remove(seg.name); err != nil {
		return err
	}
	s.segments = slices.DeleteFunc(s.segments, func(o *segment) bool { return o == seg })
	if s.current[seg.class] == seg {
		s.current[seg.class] = nil
	}
	return nil
}

func (s *Store) expiry(seg *segment) time.Time { return seg.written.Add(s.o.keep(seg.class)) }

func (s *Store) nextExpiry() (next time.Time) {
	for _, seg := range s.segments {
		if at := s.expiry(seg); next.IsZero() || at.Before(next) {
			next = at
		}
	}
	return next
}

// trim removes the segments that have expired, and the oldest ones while there are too many bytes.
func (s *Store) trim(now time.Time) error {
	var used [classes]int64
	for _, seg := range slices.Backward(s.segments) { // backwards, because remove shifts the later segments
		if now.Before(s.expiry(seg)) {
			used[seg.class] += seg.size
		} else if err := s.remove(seg); err != nil {
			return err
		}
	}
	// The Raft log needs the disk more than stories do. So stories take at most half of the space that they could have:
	// half of what they use plus what is free.
	limit := min(s.o.Bytes, (used[acted]+used[seen])/2+max(s.o.Folder.Free(), 0)/2)
	for used[acted]+used[seen] > limit {
		c := acted
		if used[seen] > limit/4 {
			c = seen
		}
		seg := s.segments[slices.IndexFunc(s.segments, func(o *segment) bool { return o.class == c })]
		if err := s.remove(seg); err != nil {
			return err
		}
		used[c] -= seg.size
		s.recordGap(Gap{Until: seg.written, Cause: Full, SeenOnly: c == seen})
	}
	return nil
}
