package consensus

import (
	"math"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/consensus/store"
)

// logSizes is a log store that tracks the size of each entry, since raft only counts entries. It knows how many bytes
// were appended since the last snapshot, and how many entries make up the bytes that are to be kept behind a snapshot.
//
// Entries from before the process's start are counted when raft reads them, which raft does for the entries above the
// snapshot. For the entries below the snapshot, only the sizes of whole pieces of the log are known. Without these
// sizes, a node that restarts often would never compact its log.
//
// Sizes stand for disk space. When the log is truncated after a change of leader, the WAL starts a new file, and the
// rest of the old file stays empty. The next entry is charged for that space. Otherwise frequent changes of leader
// could leave thousands of such files behind a snapshot.
type logSizes struct {
	raft.LogStore
	// waste is the extra charge for the first entry after a truncation.
	waste int64

	mu sync.Mutex
	// first is the index of sizes[0].
	first uint64
	sizes []uint32
	// below lists the log pieces with entries below first, the lowest first.
	below []store.Piece
	// since is the number of bytes above the last snapshot.
	since int64
	// full is called when since reaches limit; it must not block.
	limit int64
	full  func()
	// opening is true until raft runs.
	opening bool
	// truncated is true from a truncation until the next entry.
	truncated bool
}

func newLogSizes(inner raft.LogStore, limit, waste int64, full func()) *logSizes {
	return &logSizes{LogStore: inner, limit: limit, waste: waste, full: full, opening: true}
}

// GetLog reads one entry; while the node opens, it also notes its size.
func (s *logSizes) GetLog(index uint64, out *raft.Log) error {
	if err := s.LogStore.GetLog(index, out); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.opening {
		s.note(out)
	}
	return nil
}

// opened ends the opening phase. pieces are the log pieces that were full at that time.
func (s *logSizes) opened(pieces []store.Piece) {
	s.mu.Lock()
	s.opening = false
	s.below = slices.DeleteFunc(pieces, func(p store.Piece) bool { return p.Max >= s.first })
	over := s.since >= s.limit
	s.mu.Unlock()
	if over {
		s.full()
	}
}

// StoreLog stores one entry.
func (s *logSizes) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

// StoreLogs stores entries and counts them.
func (s *logSizes) StoreLogs(logs []*raft.Log) error {
	if err := s.LogStore.StoreLogs(logs); err != nil {
		return err
	}
	s.mu.Lock()
	for _, e := range logs {
		s.note(e)
	}
	over := s.since >= s.limit
	s.mu.Unlock()
	if over {
		s.full()
	}
	return nil
}

// note appends the size of e, and starts over if e doesn't follow the last entry. That happens because raft reads the
// last entry first when it opens, and because an installed snapshot leaves a gap.
func (s *logSizes) note(e *raft.Log) {
	size := uint32(min(int64(len(e.Data)+logOverhead)+s.overhead(), 1<<31))
	if next := s.first + uint64(len(s.sizes)); len(s.sizes) == 0 || e.Index != next {
		s.first = e.Index
		s.sizes = s.sizes[:0]
		s.since = 0
		s.below = nil
	}
	s.sizes = append(s.sizes, size)
	s.since += int64(size)
}

// overhead returns what the next entry is charged beside its own size.
func (s *logSizes) overhead() int64 {
	if !s.truncated {
		return 0
	}
	s.truncated = false
	return s.waste
}

// DeleteRange deletes entries and forgets their sizes.
func (s *logSizes) DeleteRange(lo, hi uint64) error {
	if err := s.LogStore.DeleteRange(lo, hi); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.below = slices.DeleteFunc(s.below, func(p store.Piece) bool { return lo <= p.Max && hi >= p.Max })
	end := s.first + uint64(len(s.sizes))
	switch {
	case lo <= s.first && hi >= s.first: // a prefix
		cut := min(hi+1, end) - s.first
		s.sizes = append(s.sizes[:0], s.sizes[cut:]...)
		s.first += cut
	case lo > s.first && lo < end: // a suffix
		s.sizes = s.sizes[:lo-s.first]
		s.truncated = true
	}
	return nil
}

// keepAll is a number of entries that is higher than any log has, and low enough for raft to add to without an
// overflow.
const keepAll = math.MaxUint64 / 4

// trailing returns how many of the newest entries hold at least want bytes. Entries from before the start are counted
// in whole pieces. If fewer bytes are known, it returns keepAll.
func (s *logSizes) trailing(want int64) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	var sum int64
	for n := range s.sizes {
		if sum >= want {
			return uint64(n)
		}
		sum += int64(s.sizes[len(s.sizes)-1-n])
	}
	for _, p := range slices.Backward(s.below) {
		sum += p.Bytes
		if sum >= want {
			return s.first + uint64(len(s.sizes)) - p.Min
		}
	}
	return keepAll
}

// above returns how many bytes are above the last snapshot.
func (s *logSizes) above() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.since
}

// isFull reports whether the bytes above the last snapshot have reached the limit.
func (s *logSizes) isFull() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.since >= s.limit
}

// snapshotted resets the count of bytes above the snapshot, and returns its previous value.
func (s *logSizes) snapshotted() (covered int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	covered = s.since
	s.since = 0
	return covered
}

// notSnapshotted undoes snapshotted after a failed snapshot.
func (s *logSizes) notSnapshotted(covered int64) {
	s.mu.Lock()
	s.since += covered
	s.mu.Unlock()
}

// setLimit sets after how many bytes the next snapshot is due.
func (s *logSizes) setLimit(limit int64) {
	s.mu.Lock()
	s.limit = limit
	s.mu.Unlock()
}
