package consensus

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// maxEntries is the most entries that raft puts into one message. A follower syncs once per message, so large
	// messages shorten its catch-up, during which the cluster waits if the majority needs that follower.
	maxEntries = 256
	// maxPortion and minPortion are the range of a follower's bound, in bytes.
	maxPortion = 1 << 20
	minPortion = 64 << 10
	// catchUpTime is how long further portions of one request are begun.
	catchUpTime = 500 * time.Millisecond
)

// AppendEntries sends portions of a request, and shortens it to those. Raft reads maxEntries from the disk for each
// request, so with one portion each it would read large entries dozens of times. A portion is followed by another
// only if no commit waits for its response: it is committed already, or of an earlier term.
//
// If a later portion fails, raft learns of those that have arrived. It would else send them again, and never get
// further on a line that fails at the same point each time.
func (w *wire) AppendEntries(id raft.ServerID, target raft.ServerAddress,
	req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	all := req.Entries
	began := time.Now()
	if err := w.appendPortion(id, target, req, resp); err != nil {
		return err
	}
	for resp.Success && len(req.Entries) < len(all) && time.Since(began) < catchUpTime {
		sent := len(req.Entries)
		last := all[sent-1]
		if last.Index > req.LeaderCommitIndex && last.Term == req.Term || !w.wanted(req.Term, id) {
			break
		}
		next := *req
		next.PrevLogEntry = last.Index
		next.PrevLogTerm = last.Term
		next.Entries = all[sent:]
		var answer raft.AppendEntriesResponse
		if w.appendPortion(id, target, &next, &answer) != nil {
			break
		}
		req.Entries, *resp = all[:sent+len(next.Entries)], answer
	}
	return nil
}

// appendLimits bounds the bytes of one message to a follower, since it must arrive within a timeout; raft bounds only
// the number of entries. A failed message sets the bound to half its size; each delivered message doubles the bound.
type appendLimits struct {
	mu sync.Mutex
	// bytes is the bound of each follower; a follower that isn't listed has maxPortion.
	bytes map[raft.ServerID]int
}

func newAppendLimits() *appendLimits { return &appendLimits{bytes: make(map[raft.ServerID]int)} }

// truncate shortens a message to the follower's bound, but not below one entry.
func (p *appendLimits) truncate(id raft.ServerID, req *raft.AppendEntriesRequest) {
	p.mu.Lock()
	defer p.mu.Unlock()
	left, known := p.bytes[id]
	if !known {
		left = maxPortion
	}
	for i, e := range req.Entries {
		left -= int(logCost(e))
		if left < 0 && i > 0 {
			req.Entries = req.Entries[:i]
			return
		}
	}
}

// sent adjusts the follower's bound to the outcome of a message.
func (p *appendLimits) sent(id raft.ServerID, req *raft.AppendEntriesRequest, err error) {
	size := 0
	for _, e := range req.Entries {
		size += int(logCost(e))
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	now, known := p.bytes[id]
	switch {
	case len(req.Entries) < 2 && (err != nil || 2*size <= now):
		// A lower bound wouldn't have split this message, or it was too small to try the line.
	case err != nil:
		p.bytes[id] = max(size/2, minPortion)
	case known && 2*now < maxPortion:
		p.bytes[id] = 2 * now
	case known:
		delete(p.bytes, id)
	}
}
