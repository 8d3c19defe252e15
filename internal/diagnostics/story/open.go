package story

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"time"
)

// stateFile holds the store's state as JSON. It has nothing about people.
const stateFile = "state.json"

// state is what a store knows beside its records.
type state struct {
	// Open is set if the store was opened at the time At, and hasn't been closed since. Otherwise the store was closed
	// at At.
	Open bool      `json:"open"`
	At   time.Time `json:"at"`
	Gaps []Gap     `json:"gaps,omitempty"`
	// Made is when the store was first opened.
	Made time.Time `json:"made"`
	// Keep is how long each class was kept.
	Keep [classes]time.Duration `json:"keep"`
	// Bots has the identity of each bot, as last passed to SetBot.
	Bots map[string]uint64 `json:"bots,omitempty"`
}

// Open opens a store, and repairs what a crash has left. The limits must not be Off.
func Open(o Options) *Store {
	s := &Store{o: o, queue: queue{filled: make(chan struct{}, 1), large: make(chan struct{}, 1)}}
	now := time.Now()
	if o.Ran.IsZero() {
		s.report(o.Folder.Clear())
	}
	stateErr := s.load()
	if errors.Is(stateErr, fs.ErrNotExist) {
		s.state.Made = now
	}
	err := s.openSegments(now)
	stateDamaged := stateErr != nil && !errors.Is(stateErr, fs.ErrNotExist)
	switch {
	case err != nil || stateDamaged:
		s.recordGap(Gap{Until: now, Cause: Damaged})
	case s.state.Open:
		s.recordGap(Gap{From: s.lastEvent(s.state.At, now), Until: now, Cause: Killed})
	case o.Ran.After(s.state.At):
		s.recordGap(Gap{From: s.state.At, Until: now, Cause: Off})
	}
	for c, was := range s.state.Keep {
		s.state.Keep[c] = o.keep(class(c))
		if stateErr == nil && was < s.state.Keep[c] {
			s.recordGap(Gap{Until: now.Add(-was), Cause: Expired, SeenOnly: class(c) == seen})
		}
	}
	s.state.Open = true
	s.state.At = now
	s.unsaved = true
	s.report(errors.Join(err, s.save()))
	return s
}

func (s *Store) load() error {
	f, err := s.o.Folder.Open(stateFile)
	if err != nil {
		return err
	}
	defer f.Close()
	var st state
	if err := json.NewDecoder(io.NewSectionReader(f, 0, f.Size)).Decode(&st); err != nil {
		return err
	}
	s.state = st
	return nil
}

func (s *Store) save() error {
	if !s.unsaved {
		return nil
	}
	oldest := time.Now().Add(-s.o.Keep)
	s.state.Gaps = slices.DeleteFunc(s.state.Gaps, func(g Gap) bool { return g.Until.Before(oldest) })
	b, err := json.Marshal(s.state)
	if err == nil {
		err = s.o.Folder.Replace(stateFile, b)
	}
	s.unsaved = err != nil
	return err
}

// recordGap adds a gap to the state, which is saved later.
func (s *Store) recordGap(g Gap) {
	s.state.Gaps = addGap(s.state.Gaps, g)
	s.unsaved = true
}

// lastEvent returns the latest time, between first and last, up to which all records are known to be written. After a
// crash, the gap begins at that time.
func (s *Store) lastEvent(first, last time.Time) time.Time {
	for _, seg := range s.segments {
		if at := time.Unix(0, seg.span.until); at.Before(last) {
			first = later(first, at.Add(-flushAfter)) // the other class's block of that second may be missing
		}
	}
	return first
}

// parseName returns the segment of a file's name.
func parseName(name string) (*segment, bool) {
	number, _, _ := strings.Cut(name, ".")
	begun, err := strconv.ParseInt(number, 10, 64)
	for c := range classes {
		if err == nil && name == fmt.Sprintf(segmentName, begun, c) {
			return &segment{name: name, class: c, begun: time.Unix(0, begun)}, true
		}
	}
	return nil, false
}

// openSegments lists the segments, and removes what an interrupted rewrite has left.
func (s *Store) openSegments(now time.Time) error {
	names, err := s.o.Folder.Names()
	errs := []error{err}
	for _, name := range names {
		if seg, ok := parseName(name); ok {
			s.segments = append(s.segments, seg)
			errs = append(errs, s.openSegment(seg, now))
		} else if strings.HasSuffix(name, ".tmp") {
			errs = append(errs, s.o.Folder.Remove(name))
		}
	}
	return errors.Join(errs...)
}

func (s *Store) openSegment(seg *segment, now time.Time) error {
	// These times are estimates, for the case that the segment has no table. A table replaces them below.
	seg.written = seg.begun.Add(min(s.o.segmentTime(seg.class), now.Sub(seg.begun)))
	seg.span = span{seg.begun.Add(-flushAfter).UnixNano(), seg.written.UnixNano()}
	f, err := s.o.Folder.Open(seg.name)
	if err != nil {
		return err
	}
	seg.size = f.Size
	t, err := (&reader{File: f, cipher: s.o.Cipher}).table()
	f.Close()
	if err != nil {
		if !s.state.Open { // Close finishes every segment, so this file was truncated
			s.recordGap(seg.span.gap(Damaged, seg.class))
		}
		_, err = s.rewrite(seg, nil)
		return err
	}
	seg.written = t.written
	seg.span = t.span()
	return nil
}
