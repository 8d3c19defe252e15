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
	// maxPortion and minPortion are the highest and the lowest bound on the bytes of one message to a follower.
	maxPortion = 1 << 20
	minPortion = 64 << 10
	// catchUpTime is how long after the start of a request further portions of it may be begun.
	catchUpTime = 500 * time.Millisecond
)

// AppendEntries sends one of raft's requests to a follower in portions, each within the follower's bound in bytes. It
// shortens req to the entries that it has sent.
//
// Raft reads up to maxEntries from the disk for each request. If only one portion of each request were sent, raft would
// read large entries dozens of times. So further portions follow. But raft learns of the follower's progress only when
// this method returns. So it returns at once after a portion that a commit may be waiting for: one whose last entry is
// of the current term and isn't committed yet.
//
// If a later portion fails, raft is told of the portions that have arrived. Otherwise it would send them again, and
// never get further on a network path that fails at the same point each time.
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
		commitWaits := last.Index > req.LeaderCommitIndex && last.Term == req.Term
		if commitWaits || !w.wanted(req.Term, id) {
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
		req.Entries = all[:sent+len(next.Entries)]
		*resp = answer
	}
	return nil
}

// appendLimits bounds the bytes of one message to a follower, since the message must arrive within a timeout. Raft
// itself bounds only the number of entries. A failed message sets the bound to half of the message's size. Each
// delivered message doubles the bound.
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
	bound, known := p.bytes[id]
	if len(req.Entries) < 2 {
		if err != nil {
			return // a lower bound wouldn't have split this message
		}
		if 2*size <= bound {
			return // the message was too small to show that the network can carry more
		}
	}
	switch {
	case err != nil:
		p.bytes[id] = max(size/2, minPortion)
	case known && 2*bound < maxPortion:
		p.bytes[id] = 2 * bound
	case known:
		delete(p.bytes, id)
	}
}
