package botlog

import (
	"context"
	"crypto/cipher"
	"errors"
	"fmt"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/storage/recordfile"
)

const (
	// writeEvery is the least time between two writes. It is short, because a killed node loses what waits.
	writeEvery = 50 * time.Millisecond
	// retryAfter is the pause after a failure of the disk.
	retryAfter = time.Second
	// maxWaiting bounds the Cost of the lines that wait for the disk.
	maxWaiting = 4 << 20
)

// Limits say what a store keeps.
type Limits struct {
	// Keep bounds the age of the lines, and Bytes the size of the files.
	Keep  time.Duration
	Bytes int64
}

// DefaultLimits returns the limits of a node whose operator has set none.
func DefaultLimits() Limits { return Limits{Keep: 7 * 24 * time.Hour, Bytes: 64 << 20} }

// Off reports whether the limits leave room for nothing.
func (l Limits) Off() bool { return l.Keep <= 0 || l.Bytes <= 0 }

// Options configure a store.
type Options struct {
	Limits
	Folder recordfile.Folder
	// Cipher encrypts the files. It draws its own nonces.
	Cipher cipher.AEAD
	Log    *zap.Logger
}

// Store keeps lines in files. It is safe for concurrent use.
type Store struct {
	o     Options
	added chan struct{} // capacity 1: lines wait

	queueMu     sync.Mutex // guards the next four fields, and is never held across I/O
	waiting     []Line
	waitingCost int
	lost        int   // lines that were lost, and that no line tells of yet
	newest      int64 // the At of the last line that was added

	mu       sync.Mutex // guards the files and the rest. Add never takes it, so it may be held across I/O
	segments []segment  // the oldest first
	// appendable means that the last segment ends with a whole frame, because this store has written it.
	appendable bool
	written    int64 // the At of the last line that was written
	removed    Removal
	failing    bool
	closed     bool
}

// Open opens a store. The limits must not be Off.
func Open(o Options) *Store {
	s := &Store{o: o, added: make(chan struct{}, 1)}
	s.report(s.listSegments())
	s.removed = s.readRemoval()
	s.written = s.removed.Through
	if n := len(s.segments); n > 0 {
		s.written = s.segments[n-1].first
		_ = s.read(s.segments[n-1], func(l Line) { s.written = l.At }) // a search reports the damage
	}
	s.newest = s.written
	return s
}

// Add gives lines their times, and has them written. It never waits for the disk. If too much waits already, the lines
// are lost, and a later line says so.
func (s *Store) Add(lines ...Line) {
	s.queueMu.Lock()
	defer s.queueMu.Unlock()
	for _, l := range lines {
		if s.waitingCost < maxWaiting {
			s.enqueue(l)
		} else {
			s.lost++
		}
	}
	select {
	case s.added <- struct{}{}:
	default:
	}
}

// enqueue adds a line to those that wait. queueMu is held.
func (s *Store) enqueue(l Line) {
	s.newest = max(s.newest+1, time.Now().UnixNano()) // the clock may stand, or go back
	l.At = s.newest
	s.waiting = append(s.waiting, l)
	s.waitingCost += Cost(l.Text)
}

// take empties the queue. If lost isn't 0, the last of the lines tells of that many lost ones.
func (s *Store) take() (lines []Line, lost int) {
	s.queueMu.Lock()
	defer s.queueMu.Unlock()
	if s.lost > 0 {
		text := fmt.Sprintf("lost %s, because the node's disk was too slow or has failed", plural.Of(s.lost, "line"))
		s.enqueue(Line{Kind: Dropped, Text: text})
	}
	lines = s.waiting
	lost = s.lost
	s.waiting = nil
	s.waitingCost = 0
	s.lost = 0
	return lines, lost
}

// Run writes lines and removes old ones, until ctx ends. Without lines it wakes only when a file expires.
func (s *Store) Run(ctx context.Context) {
	for ctx.Err() == nil {
		var due <-chan time.Time
		if next := s.flush(); !next.IsZero() {
			due = time.After(max(time.Until(next), retryAfter))
		}
		_ = pause.For(ctx, writeEvery) // the loop ends with ctx
		select {
		case <-s.added:
		case <-due:
		case <-ctx.Done():
		}
	}
}

// flush writes what waits, and enforces the limits. It returns when it has to be called again; zero for never.
func (s *Store) flush() (next time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return time.Time{}
	}
	lines, lost := s.take()
	unwritten, err := s.write(lines)
	if unwritten > 0 {
		s.queueMu.Lock()
		s.lost += unwritten + max(lost-1, 0) // the line about earlier losses is among the unwritten ones
		s.queueMu.Unlock()
	}
	err = errors.Join(err, s.removeBefore(time.Now().Add(-s.o.Keep)), s.removeExcess())
	if err != nil || len(lines) > 0 {
		s.report(err)
	}
	if err != nil {
		return time.Now()
	}
	if len(s.segments) == 0 {
		return time.Time{}
	}
	return time.Unix(0, s.segments[0].first).Add(s.o.Keep)
}

// Expire removes the lines from before a time, and the later lines that share a file with them.
func (s *Store) Expire(before time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.removeBefore(before); err != nil {
		s.report(err)
	}
}

// Erase removes all lines. If there were any, it leaves a line that says so.
func (s *Store) Erase() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	lines, _ := s.take()
	hadLines := len(lines) > 0 || len(s.segments) > 0
	for len(s.segments) > 0 {
		if err := s.removeOldest(); err != nil {
			return err
		}
	}
	err := s.o.Folder.Clear() // the folder may have files that Open couldn't list
	if hadLines {
		s.Add(Line{Kind: Erased, Text: "`botnode forget` has erased the earlier lines of this node"})
		s.noteRemoval(Removal{Through: s.written, Why: byForget})
	}
	return err
}

// Close writes what waits, and ends the store. Run must have returned.
func (s *Store) Close() {
	s.flush()
	s.Abandon()
}

// Abandon ends the store as a crash would. Run must have returned.
func (s *Store) Abandon() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
}

func (s *Store) isFailing() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failing
}

// report logs the first of a series of failures.
func (s *Store) report(err error) {
	if err != nil && !s.failing {
		s.o.Log.Warn("can't write or delete the worker's output that `botnode logs` shows; check the disk",
			zap.String("code", "logs_failed"), zap.Error(err))
	}
	s.failing = err != nil
}
