package story

import (
	"context"
	"errors"
	"math"
	"slices"

	"github.com/botnode/botnode/discord"
)

// Subject says whose records to forget. A record belongs to the subject if it matches every field that is set.
type Subject struct {
	Bot         string
	User, Guild discord.Snowflake
}

// Forget removes a subject's records from the queue and the files, and returns their number. Records that come later
// are kept. After an error some may be left.
func (s *Store) Forget(ctx context.Context, of Subject) (removed int, err error) {
	if of == (Subject{}) {
		return 0, errors.New("can't erase event records: specify a user, guild or bot")
	}
	s.flush()
	want := headOf(&Event{Bot: of.Bot, User: of.User, Guild: of.Guild})
	var errs []error
	for _, seg := range s.list() {
		if ctx.Err() != nil {
			return removed, ctx.Err()
		}
		n, err := s.forgetIn(seg, want)
		removed += n
		errs = append(errs, err)
	}
	return removed, errors.Join(errs...)
}

// forgetIn removes the matching records from one segment. The lock is taken for each segment separately, so that new
// records can be written between two segments.
func (s *Store) forgetIn(seg *segment, want *head) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return 0, errors.New("the node has stopped")
	}
	if !slices.Contains(s.segments, seg) {
		return 0, nil
	}
	r := &reader{cipher: s.o.Cipher}
	if blocks, err := s.lookUp(r, seg, want); err == nil {
		r.Close()
		if len(blocks) == 0 {
			return 0, nil
		}
	}
	n, err := s.rewrite(seg, want)
	_ = s.save() // tried again at the next flush
	return n, err
}

// rewrite replaces a segment by a finished segment that lacks the records matching drop, and lacks whatever can't be
// read. drop may be nil. If the rewrite fails, the whole segment is removed.
func (s *Store) rewrite(seg *segment, drop *head) (removed int, err error) {
	f, err := s.o.Folder.Open(seg.name)
	if err != nil {
		s.recordGap(seg.span.gap(Damaged, seg.class))
		return 0, s.remove(seg)
	}
	b := &builder{table: table{written: seg.written}}
	var out, kept []byte
	s.eachBlock(&reader{File: f, cipher: s.o.Cipher}, seg, func(block []byte) {
		kept = kept[:0]
		for r := range records(block) {
			if h := parseHead(r[lengthSize:]); drop != nil && h.has(drop) {
				removed++
			} else {
				kept = append(kept, r...)
			}
		}
		if len(kept) > 0 {
			frame := s.pack(kept)
			b.add(kept, frame)
			out = append(out, frame...)
		}
	})
	f.Close()
	if len(out) == 0 {
		return removed, s.remove(seg)
	}
	out = append(out, b.footer(s.o.Cipher)...)
	if err := s.o.Folder.Replace(seg.name, out); err != nil {
		s.report(err)
		s.recordGap(b.span().gap(WriteFailed, seg.class))
		return removed, s.remove(seg)
	}
	seg.size = int64(len(out))
	seg.span = b.span()
	seg.builder = nil
	if s.current[seg.class] == seg {
		s.current[seg.class] = nil
	}
	return removed, nil
}

// eachBlock calls f with the blocks that can be read, and notes a gap for the others.
func (s *Store) eachBlock(r *reader, seg *segment, f func(block []byte)) {
	var blocks []blockRef
	whole := true
	if seg.builder != nil {
		blocks = seg.builder.blocks
	} else if t, err := r.table(); err == nil {
		blocks = t.blocks
	} else {
		blocks, whole = r.walk()
	}
	unread := seg.span // the times of what follows the last block that was read
	for _, at := range blocks {
		block, err := r.block(at.frameRef)
		switch {
		case err == nil:
			unread.from = min(spanOf(block).from, unread.until)
			f(block)
		case at.span == span{}:
			s.recordGap(unread.gap(Damaged, seg.class))
		default:
			s.recordGap(at.gap(Damaged, seg.class))
		}
	}
	if !whole {
		s.recordGap(unread.gap(Damaged, seg.class))
	}
}

// NoBot is the identity to pass to SetBot for a bot that was removed.
const NoBot = math.MaxUint64

// SetBot tells the store which bot currently has a name. A bot can be removed and another added under the same name, so
// each has an identity, which is 0 for the first bot of a name. If the identity has changed, the records of the earlier
// bot are removed.
func (s *Store) SetBot(ctx context.Context, name string, identity uint64) error {
	s.mu.Lock()
	old := s.state.Bots[name]
	s.mu.Unlock()
	if old == identity {
		return nil
	}
	if old != NoBot {
		if _, err := s.Forget(ctx, Subject{Bot: name}); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.state.Bots == nil {
		s.state.Bots = make(map[string]uint64)
	}
	s.state.Bots[name] = identity
	s.unsaved = true
	return s.save()
}
