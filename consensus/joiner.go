package consensus

import (
	"errors"

	"github.com/hashicorp/raft"
)

// joinerStable keeps a joining node from electing itself. A founder that has lost its disk gets the log from its
// beginning, where it is the only voter. If it lost the leader just then, it would lead a second cluster. Raft has no
// switch for elections, but it counts no vote that it can't store.
type joinerStable struct {
	raft.StableStore
	r *Raft
}

var errStillJoining = errors.New("this node is still joining its cluster")

// SetUint64 stores a number.
func (s *joinerStable) SetUint64(key []byte, val uint64) error {
	joining := s.r.opts.Joining
	if string(key) == "LastVoteTerm" && joining != nil && joining() && s.r.soleVoter() {
		return errStillJoining
	}
	return s.StableStore.SetUint64(key, val)
}
