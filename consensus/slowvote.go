package consensus

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"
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
		v.r.fitElectionTimeout(2 * took)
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
