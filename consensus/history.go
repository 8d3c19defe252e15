package consensus

import (
	"encoding/binary"
	"encoding/json"
	"slices"
	"sort"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/consensus/store"
)

// span is a run of entries of one term.
type span struct {
	Term  uint64 `json:"t"`
	First uint64 `json:"f"`
	Last  uint64 `json:"l"`
	// Began is when the term's first entry was proposed, in Unix milliseconds; 0 if this node has never had that entry
	// with its stamp. It tells two terms of the same number apart, which exist only if a node has forgotten its vote.
	Began uint64 `json:"b"`
}

// differsFrom reports whether two spans are known to be of different terms.
func (s span) differsFrom(other span) bool {
	bothKnowBegin := s.Began != 0 && other.Began != 0
	return s.Term != other.Term || (bothKnowBegin && s.Began != other.Began)
}

const (
	// keyHistory is the key of the deleted entries' spans in the store of the vote. Older versions keep it as it is.
	keyHistory = "TermHistory"
	// maxSpans keeps that store small, since each election rewrites it.
	maxSpans = 64
)

// history knows the term of an entry, also after compaction has deleted the entry.
type history struct {
	store *store.Store
	// stable is store.Vote under the guard.
	stable raft.StableStore
}

// find returns a span with the term of the entry at an index.
func (h history) find(index uint64) (span, bool) {
	if !h.mayBeReplaced(index) {
		if s, ok := h.read(index); ok {
			return s, true
		}
	}
	for _, s := range h.deleted() { // after the log, because an entry is recorded before it is deleted
		if s.First <= index && index <= s.Last {
			return s, true
		}
	}
	last, term := h.store.Snapshots.LastEntry()
	return span{Term: term, First: last, Last: last}, last == index
}

// mayBeReplaced reports whether the log's entry at an index may be that of a deposed leader, although the snapshot
// covers it. A crash during the installation of a snapshot leaves such a log until the next append.
func (h history) mayBeReplaced(index uint64) bool {
	last, err := h.store.Log.LastIndex()
	endsBeforeSnapshot := err != nil || last < h.store.Snapshots.Reach()
	return endsBeforeSnapshot && index > h.store.Committed()
}

// deleted returns the spans of the committed entries that were deleted, the oldest first.
func (h history) deleted() (spans []span) {
	if b, err := h.stable.Get([]byte(keyHistory)); err == nil {
		_ = json.Unmarshal(b, &spans) // the store has verified its checksum
	}
	return spans
}

// read returns the longest span of the log that ends at an index.
func (h history) read(index uint64) (span, bool) {
	last, ok := h.entry(index)
	first, err := h.store.Log.FirstIndex()
	if !ok || err != nil || first > index {
		return span{}, false
	}
	offset := sort.Search(int(index-first), func(i int) bool { //nolint:gosec // the number of entries in the log
		e, ok := h.entry(first + uint64(i)) //nolint:gosec // not negative
		return ok && e.Term == last.Term
	})
	s := span{Term: last.Term, First: first + uint64(offset), Last: index} //nolint:gosec // not negative
	s.Began = h.began(s)
	return s, true
}

// began returns the value of Began for a span of the log.
func (h history) began(s span) uint64 {
	if first, ok := h.entry(s.First); ok && len(first.Extensions) == stampLen {
		return binary.BigEndian.Uint64(first.Extensions)
	}
	for _, old := range h.deleted() {
		if old.Term == s.Term {
			return old.Began
		}
	}
	return 0
}

// stampLen is the length of the time in the extensions of a term's first entry.
const stampLen = 8

// stamped returns entries with the time of each term's first entry in that entry's extensions. The store's checksum
// covers those, but not the time itself, so a flipped bit there would make healthy nodes stop. Older versions store
// and send extensions as they are. stamped doesn't change its argument.
func (h history) stamped(entries []*raft.Log) []*raft.Log {
	for i, e := range entries {
		if len(e.Extensions) > 0 || !h.beginsTerm(e, entries[:i]) {
			continue
		}
		first := *e
		first.Extensions = binary.BigEndian.AppendUint64(nil, uint64(max(e.AppendedAt.UnixMilli(), 0)))
		entries = slices.Clone(entries)
		entries[i] = &first
	}
	return entries
}

// beginsTerm reports whether an entry is known to be its term's first. pending are the entries before it that aren't
// stored yet. The type alone doesn't tell, since raft also ends a restore with a no-op.
func (h history) beginsTerm(e *raft.Log, pending []*raft.Log) bool {
	if e.Type != raft.LogNoop {
		return false
	}
	if len(pending) > 0 {
		return pending[len(pending)-1].Term != e.Term
	}
	previous, known := h.find(e.Index - 1)
	return known && previous.Term != e.Term
}

func (h history) entry(index uint64) (e raft.Log, ok bool) {
	ok = index > 0 && h.store.Log.GetLog(index, &e) == nil
	return e, ok
}

// committed returns an index up to which the log's entries are committed. A snapshot shows that only if the log has its
// last entry: below an installed snapshot, the log may have the entries of a deposed leader.
func (h history) committed() uint64 {
	index, term := h.store.Snapshots.LastEntry()
	if e, ok := h.entry(index); !ok || e.Term != term {
		index = 0
	}
	return max(index, h.store.Committed())
}

// record stores the spans of the committed entries up to an index, which are about to be deleted.
func (h history) record(upTo uint64) error {
	var added []span
	for s, ok := h.read(min(upTo, h.committed())); ok; s, ok = h.read(s.First - 1) {
		added = slices.Insert(added, 0, s)
	}
	if len(added) == 0 {
		return nil
	}
	spans := h.deleted()
	for _, s := range added {
		switch n := len(spans); {
		case n == 0 || spans[n-1].Term < s.Term:
			spans = append(spans, s)
		case spans[n-1].Term == s.Term:
			spans[n-1].Last = max(spans[n-1].Last, s.Last)
		}
	}
	b, err := json.Marshal(spans[max(0, len(spans)-maxSpans):])
	if err != nil {
		return err
	}
	return h.stable.Set([]byte(keyHistory), b)
}
