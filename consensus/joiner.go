package consensus

import (
	"errors"

	"github.com/hashicorp/raft"
)

// joinerStable is a store for raft's votes that keeps a joining node from electing itself. If the node that founded the
// cluster has lost its disk and joins again, it gets the log from the beginning. The first entries of the log name that
// node as the only voter. If it lost the leader while it had only those, it would elect itself, and lead a second
// cluster. Raft has no switch to turn elections off, but it counts no vote that it can't store. So this store refuses
// the vote.
type joinerStable struct {
	raft.StableStore
	r *Raft
}

var errStillJoining = errors.New("this node is still joining its cluster")

// SetUint64 stores a number. It refuses the term of a vote while the node is joining and is the only voter that it
// knows.
func (s *joinerStable) SetUint64(key []byte, val uint64) error {
	joining := s.r.opts.Joining
	if string(key) == "LastVoteTerm" && joining != nil && joining() && s.r.soleVoter() {
		return errStillJoining
	}
	return s.StableStore.SetUint64(key, val)
}
