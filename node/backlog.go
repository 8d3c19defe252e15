package node

import (
	"context"
	"errors"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
)

// backlogWatch takes a snapshot whenever a backlog reaches its bound. A starting node holds much of the
// log above its snapshot in memory, beside the state: with a full backlog, both may not fit.
type backlogWatch chan struct{} // capacity 1

// full signals that a backlog has reached its bound. It doesn't block.
func (w backlogWatch) full() {
	select {
	case w <- struct{}{}:
	default:
	}
}

// follow takes the snapshots until ctx ends.
func (w backlogWatch) follow(ctx context.Context, r *consensus.Raft, log *zap.Logger) {
	for {
		select {
		case <-w:
		case <-ctx.Done():
			return
		}
		err := r.Snapshot(ctx)
		if err != nil && !errors.Is(err, consensus.ErrNothingToSnapshot) && ctx.Err() == nil {
			log.Warn("snapshot failed", zap.String("code", "snapshot_failed"), zap.Error(err))
		}
	}
}
