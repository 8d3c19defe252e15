package consensus

import (
	"io"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus/store"
)

// sendableSnapshots are the snapshots as raft sees them. If a leader can't read its newest snapshot, raft keeps trying
// to send that, or sends an older one that the log doesn't follow. So each such failure is passed to the snapshotter.
type sendableSnapshots struct {
	*store.Snapshots
	r *Raft
}

// List lists the snapshots, the newest first. Once raft runs, it fails if the newest one is missing.
func (s sendableSnapshots) List() ([]*raft.SnapshotMeta, error) {
	if s.r.live.Load() == nil {
		return s.Snapshots.List()
	}
	list, err := s.ListWithNewest()
	if err != nil {
		notify(s.r.snapshots.unreadable)
	}
	return list, err
}

// Open verifies and opens a snapshot.
func (s sendableSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, body, err := s.Snapshots.Open(id)
	if err != nil {
		notify(s.r.snapshots.unreadable)
	}
	return meta, body, err
}

// isDamaged reports whether this node leads and can't read its newest snapshot, and logs that. It reads the snapshot
// again, because the one that raft has failed to read may have been replaced since.
func (s *snapshotter) isDamaged() bool {
	if !s.r.IsLeader() {
		return false
	}
	s.exclusive.Lock()
	defer s.exclusive.Unlock()
	err := readNewest(s.r.store.Snapshots)
	if err != nil {
		s.r.log.Warn("a node needs this leader's snapshot, which can't be read; taking a new one. Check the disk",
			zap.String("code", "snapshot_damaged"), zap.Error(err))
	}
	return err != nil
}

func readNewest(snapshots *store.Snapshots) error {
	list, err := snapshots.ListWithNewest()
	if err != nil || len(list) == 0 {
		return err
	}
	_, body, err := snapshots.Open(list[0].ID)
	if err != nil {
		return err
	}

	return body.Close()
}
