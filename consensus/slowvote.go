package consensus

import (
	"context"
	"encoding/binary"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/base/varint"
)

// voteAttempts is how often a vote is asked for if the request times out. A vote is two writes, and each may take as
// long as a request before the disk counts as hanging.
const voteAttempts = 3

// RequestVote asks for a vote. A voter that has written its vote meanwhile answers a repeated request at once.
func (w *wire) RequestVote(id raft.ServerID, target raft.ServerAddress,
	req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) (err error) {
	var took time.Duration
	for range voteAttempts {
		sent := time.Now()
		err = w.request(func() error { return w.NetworkTransport.RequestVote(id, target, req, resp) })
		waited := min(time.Since(sent), w.timeout) // any more was a pause of this process
		took += waited
		hasTimedOut := err != nil && waited == w.timeout && !errors.Is(err, errDial)
		if !hasTimedOut {
			break
		}
	}
	if err == nil {
		w.voted(took)
	}
	return err
}

// timedVote is a store for the term and the vote that measures this node's own votes.
type timedVote struct {
	raft.StableStore
	r *Raft
}

// SetUint64 stores a number. A vote begins with the write of its term, and goes on for as long again.
func (v timedVote) SetUint64(key []byte, val uint64) error {
	begun := time.Now()
	err := v.StableStore.SetUint64(key, val)
	if string(key) == keyTerm {
		took := min(time.Since(begun), v.r.opts.StoreTimeout) // any more was a pause of this process, or of its disk
		v.r.fitElectionTimeout(max(2*took, v.r.slowVotes.in(val)))
	}
	return err
}

// fitElectionTimeout makes this node's elections last long enough for a vote that takes the given time, until a leader
// is known.
//
// A vote takes a node four syncs. If a candidate needs the vote of a node with a slow disk, which may be its own, its
// election times out first, and the next one costs that node four syncs again. No leader would ever be elected.
func (r *Raft) fitElectionTimeout(vote time.Duration) {
	err := r.reload(func(conf *raft.ReloadableConfig) {
		conf.ElectionTimeout = max(conf.ElectionTimeout, 2*vote)
		if _, leader := r.live.Load().LeaderWithID(); leader != "" {
			conf.ElectionTimeout = r.opts.Timeouts.Election
		}
	})
	if err != nil && !errors.Is(err, ErrShutdown) {
		r.log.Debug("failed to change the election timeout", zap.Error(err))
	}
}

// reload changes raft's settings. ReloadConfig applies zero fields too, so it gets the whole current configuration.
func (r *Raft) reload(change func(*raft.ReloadableConfig)) error {
	rf := r.live.Load()
	if rf == nil {
		return ErrShutdown
	}
	r.reloading.Lock()
	defer r.reloading.Unlock()
	conf := rf.ReloadableConfig()
	change(&conf)
	return rf.ReloadConfig(conf)
}

// slowVoteNotice is the first byte of a request in which a voter says that its vote will take long. The term of the
// election and the vote's milliseconds follow as uvarints. Older versions refuse the request as a malformed report.
const slowVoteNotice = 4

// syncsOfVote is how many syncs a vote takes. An append takes at least one.
const syncsOfVote = 4

// announceSlowVote tells the other voters if this node's disk is too slow for a vote within a usual election. A
// candidate would otherwise learn that only from an election that has timed out.
func (r *Raft) announceSlowVote(lost loss) {
	vote := syncsOfVote * r.Disk().Took
	if 2*vote <= r.opts.Timeouts.Election {
		return
	}
	notice := binary.AppendUvarint([]byte{slowVoteNotice}, lost.term+1)
	notice = binary.AppendUvarint(notice, uint64(vote.Milliseconds())) //nolint:gosec // it is positive
	ctx, cancel := context.WithTimeout(r.ctx, reportTimeout)
	defer cancel()
	var sending sync.WaitGroup
	for _, s := range r.Servers() {
		if s.Voter && s.ID != r.opts.ID && s.ID != lost.leader {
			// A lost notice only costs an election.
			sending.Go(func() { _, _ = r.opts.Caller.Call(ctx, r.addrOf(s.ID, s.Addr), notice) })
		}
	}
	sending.Wait()
}

// noteSlowVote takes another voter's notice.
func (r *Raft) noteSlowVote(notice []byte) error {
	d := varint.Reader{Rest: notice}
	term := d.Uint(64)
	vote := time.Duration(d.Uint(32)) * time.Millisecond //nolint:gosec // it has 32 bits
	if d.Bad || len(d.Rest) != 0 {
		return errReport
	}
	r.slowVotes.note(term, min(vote, 2*r.opts.StoreTimeout)) // as much as this node's own vote may count
	return nil
}

// slowVotes has the longest vote that was announced for the newest election.
type slowVotes struct {
	mu      sync.Mutex // guards what follows
	term    uint64
	longest time.Duration
}

func (s *slowVotes) note(term uint64, vote time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if term > s.term || (term == s.term && vote > s.longest) {
		s.term = term
		s.longest = vote
	}
}

// in returns the longest vote that was announced for a term, or 0.
func (s *slowVotes) in(term uint64) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if term != s.term {
		return 0
	}
	return s.longest
}
