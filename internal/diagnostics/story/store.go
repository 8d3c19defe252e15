package story

import (
	"cmp"
	"context"
	"crypto/cipher"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/storage/recordfile"
)

// Options configure a store.
type Options struct {
	Limits
	Folder recordfile.Folder
	// Cipher encrypts the files. It draws its own nonces.
	Cipher cipher.AEAD
	// Node and Version are set in the records that lack them.
	Node, Version string
	// Ran is the last time at which the node is known to have run before. If the store wasn't open at that time, Open
	// records a gap. Ran is zero for a node that is in no cluster. Any records that such a node has are from an earlier
	// cluster, so Open deletes them.
	Ran time.Time
	Log *zap.Logger
}

// Store keeps a node's records in files. It never reports a failure of its files to its caller: whatever is lost is
// recorded as a Gap.
type Store struct {
	o     Options
	queue queue

	// mu guards the files and the rest. Record never takes it, so it may be held across I/O.
	mu            sync.Mutex
	segments      []*segment        // in the order of their beginnings
	current       [classes]*segment // those that are written to; may be nil
	state         state
	unsaved       bool // state differs from its file
	failing       bool // the last flush failed
	closed        bool
	spare         [classes][]byte // buffers for the queue
	packed, frame []byte          // buffers for a block
}

var _ Recorder = (*Store)(nil)

// segment is a file of records.
type segment struct {
	name           string
	class          class
	begun, written time.Time
	size           int64
	span           span
	builder        *builder // nil once it is finished
}

// Record implements Recorder. It doesn't change r.
func (s *Store) Record(r *Record) {
	c := classOf(r)
	if s.o.keep(c) <= 0 {
		return
	}
	own := *r
	own.Node = cmp.Or(r.Node, s.o.Node)
	own.Version = cmp.Or(r.Version, s.o.Version)
	if !s.o.Text {
		own.Event.Text = ""
	}
	s.queue.add(&own, c)
}

// Run writes records and removes old ones, until ctx ends. Without records it wakes only when a segment expires.
func (s *Store) Run(ctx context.Context) {
	for {
		var expired <-chan time.Time
		if next := s.flush(); !next.IsZero() {
			expired = time.After(max(time.Until(next), flushAfter))
		}
		select {
		case <-ctx.Done():
			return
		case <-expired:
			continue
		case <-s.queue.filled:
		}
		select {
		case <-ctx.Done():
			return
		case <-s.queue.large:
		case <-time.After(flushAfter):
		}
	}
}

// Close writes what waits, and notes that nothing is missing. Run must have returned.
func (s *Store) Close() {
	s.flush()
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range classes {
		_ = s.finish(c) // after a failure, the next Open finishes the segment
	}
	s.state.Open = false
	s.state.At = time.Now()
	s.unsaved = true
	s.report(s.save())
	s.closed = true
}

// Abandon ends the store as a crash would. Run must have returned.
func (s *Store) Abandon() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
}

// report logs the first of a series of failures.
func (s *Store) report(err error) {
	if err != nil && !s.failing {
		s.o.Log.Warn("can't write event records, so they will be missing from `botnode why`; check the disk",
			zap.String("code", "stories_lost"), zap.Error(err))
	}
	s.failing = err != nil
}
