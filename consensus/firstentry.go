package consensus

import "github.com/hashicorp/raft"

// firstEntryHidden is the log as raft sees it. It makes a leader send its snapshot to a node with an empty disk.
//
// Raft sends a snapshot only if the leader lacks the next entry that a follower needs. A young cluster still has its
// whole log, so the empty node would apply all that the cluster has ever done, which can take minutes. The entry stays
// on the disk, since a node whose only snapshot is damaged starts from it.
type firstEntryHidden struct {
	*logCache
	r *Raft
}

// GetLog reads an entry. It doesn't find the first one once raft runs, has applied it, and has a snapshot to send.
func (l firstEntryHidden) GetLog(index uint64, out *raft.Log) error {
	if index == 1 && l.r.live.Load() != nil && l.r.fsm.applied.load() > 0 && l.r.store.Snapshots.Newest() > 0 {
		return raft.ErrLogNotFound
	}
	return l.logCache.GetLog(index, out)
}
