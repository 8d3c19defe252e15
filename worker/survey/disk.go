package survey

import (
	"context"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/storage/disk"
)

// isFull reports whether a disk counts as full. One that was full needs twice the room to count as free again, so that
// a temporary file doesn't move the worker back and forth.
func isFull(space disk.Space, wasFull bool) bool {
	if wasFull {
		space.Free /= 2
	}
	return space.IsFull()
}

// checkDisk tells the cluster when the disk of the working directory has become full, or has room again.
func (s *Survey) checkDisk(ctx context.Context) {
	self := s.o.Cluster.Self()
	mayReport, wasFull := false, false
	s.o.Cluster.View(func(state *fsm.State) {
		if b := state.Bot(s.o.Settings.Bot); b != nil {
			n, known := b.WorkerNode(self)
			mayReport = known
			wasFull = n.DiskIsFull
		}
	})
	space, known := disk.SpaceOf(s.o.Home)
	if !mayReport || !known || isFull(space, wasFull) == wasFull {
		return
	}
	if !s.propose(ctx, &fsm.ReportDisk{Bot: s.o.Settings.Bot, Node: self, IsFull: !wasFull}) {
		return
	}
	if wasFull {
		s.o.Logger.Info("the disk of the worker's folder has room again", zap.String("dir", s.o.Home))
		return
	}
	s.o.Logger.Warn("the disk of the worker's folder is full: the worker runs on another node if it can",
		zap.String("code", "worker_disk_full"), zap.String("dir", s.o.Home))
}
