package consensus

import (
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"
)

// fitElectionTimeout makes this node's elections last long enough for a vote that takes the given time, until a leader
// is known.
//
// A vote takes a node four syncs. If a candidate needs the vote of a node with a slow disk, its election times out
// first, and the next one costs that node four syncs again. No leader would ever be elected.
func (r *Raft) fitElectionTimeout(vote time.Duration) {
	err := r.reload(func(conf *raft.ReloadableConfig) {
		conf.ElectionTimeout = max(conf.ElectionTimeout, 2*vote)
		if _, leader := r.live.Load().LeaderWithID(); leader != "" {
			conf.ElectionTimeout = r.opts.Timeouts.Election
		}
	})
	if err != nil {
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
