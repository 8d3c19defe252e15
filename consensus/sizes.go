package consensus

import (
	"math"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/consensus/store"
)

// logSizes is a log store that tracks the size of each entry, since raft only counts entries. It knows how many bytes
// are above an index, and how many entries make up the bytes that are to be kept behind a snapshot.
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
	// grown is called after entries were stored; it must not block.
	grown func()

	mu sync.Mutex
	// first is the index of the first entry whose size is known.
	first uint64
	// offsets are running sums of the sizes: the entry first+i begins at offsets[i], and ends at offsets[i+1].
	offsets []int64
	// below lists the log pieces with entries below first, the lowest first.
	below []store.Piece
	// opening is true until raft runs.
	opening bool
	// truncated is true from a truncation until the next entry.
	truncated bool
}

func newLogSizes(inner raft.LogStore, waste int64, grown func()) *logSizes {
	return &logSizes{LogStore: inner, waste: waste, grown: grown, offsets: []int64{0}, opening: true}
}

// count returns the number of entries whose sizes are known.
func (s *logSizes) count() uint64 { return uint64(len(s.offsets)) - 1 }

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
	defer s.mu.Unlock()
	s.opening = false
	s.below = slices.DeleteFunc(pieces, func(p store.Piece) bool { return p.Max >= s.first })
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
	s.mu.Unlock()
	s.grown()
	return nil
}

// note appends the size of e, and starts over if e doesn't follow the last entry. That happens because raft reads the
// last entry first when it opens, and because an installed snapshot leaves a gap.
func (s *logSizes) note(e *raft.Log) {
	size := int64(len(e.Data)+logOverhead) + s.overhead()
	if next := s.first + s.count(); s.count() == 0 || e.Index != next {
		s.first = e.Index
		s.offsets = s.offsets[:1]
		s.below = nil
	}
	s.offsets = append(s.offsets, s.offsets[s.count()]+size)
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
	end := s.first + s.count()
	switch {
	case lo <= s.first && hi >= s.first: // a prefix
		cut := min(hi+1, end) - s.first
		s.offsets = append(s.offsets[:0], s.offsets[cut:]...)
		s.first += cut
	case lo > s.first && lo < end: // a suffix
		s.offsets = s.offsets[:lo-s.first+1]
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
	count := s.count()
	for n := range count {
		if sum >= want {
			return n
		}
		sum = s.offsets[count] - s.offsets[count-n-1]
	}
	for _, p := range slices.Backward(s.below) {
		sum += p.Bytes
		if sum >= want {
			return s.first + count - p.Min
		}
	}
	return keepAll
}

// between returns the bytes of the known entries that are above the index after, up to and including the index last.
func (s *logSizes) between(after, last uint64) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return max(s.endOf(last)-s.endOf(after), 0)
}

// endOf returns the offset at which an entry ends. For an unknown entry it returns the nearest known offset.
func (s *logSizes) endOf(index uint64) int64 {
	if index < s.first {
		return s.offsets[0]
	}
	return s.offsets[min(index-s.first+1, s.count())]
}
