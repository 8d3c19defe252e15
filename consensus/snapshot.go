package consensus

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"
)

// snapshotter takes a snapshot when the log has grown enough.
type snapshotter struct {
	r *Raft
	// due holds one token if a snapshot should be taken.
	due chan struct{}
	// one serializes snapshots and restores, so that a restore can tell whether it wrote the newest snapshot.
	one sync.Mutex
}

func newSnapshotter(r *Raft) *snapshotter { return &snapshotter{r: r, due: make(chan struct{}, 1)} }

// trigger is called on each append above the limit; it doesn't block.
func (s *snapshotter) trigger() {
	select {
	case s.due <- struct{}{}:
	default:
	}
}

func (s *snapshotter) start() { s.r.wg.Go(s.run) }

// snapshotRetry keeps a failing snapshot from being tried again with every append.
const snapshotRetry = 10 * time.Second

func (s *snapshotter) run() {
	for {
		select {
		case <-s.due:
		case <-s.r.ctx.Done():
			return
		}
		err := s.r.Snapshot(s.r.ctx)
		if err == nil || errors.Is(err, ErrNothingToSnapshot) {
			continue
		}
		s.r.log.Warn("snapshot failed", zap.Error(err), zap.String("code", "snapshot_failed"))
		select {
		case <-time.After(snapshotRetry):
		case <-s.r.ctx.Done():
			return
		}
	}
}

// Snapshot takes a snapshot now and compacts the log behind it.
func (r *Raft) Snapshot(ctx context.Context) error {
	start := time.Now()
	err := r.await(ctx, func() error {
		r.snapshots.one.Lock()
		defer r.snapshots.one.Unlock()
		if err := r.setTrailing(); err != nil {
			return err
		}
		covered := r.sizes.snapshotted()
		err := r.raft.Snapshot().Error()
		if err != nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) {
			r.sizes.notSnapshotted(covered) // else the retry would wait for as much new log again
		}
		r.sizes.setLimit(r.snapshotAfter())
		return err
	})
	if !errors.Is(err, ErrNothingToSnapshot) { // that is no failure
		r.opts.Metrics.SnapshotTaken(time.Since(start), err)
	}
	return err
}

// leastRest is how much log a clean shutdown may leave above the snapshot: the next start applies that much in less
// than a second.
const leastRest = 8 << 20

// Rest takes a snapshot before a shutdown if that is quicker than replaying the log at the next start.
func (r *Raft) Rest(ctx context.Context) error {
	if r.sizes.above() < max(leastRest, r.lastSnapshot()/8) {
		return nil
	}
	if err := r.Snapshot(ctx); err != nil && !errors.Is(err, ErrNothingToSnapshot) {
		return err
	}
	return nil
}

// snapshotAfter returns how many bytes of new log trigger the next snapshot: twice the size of the last one, within
// bounds, so that snapshots add 50% to the log's writes. That log should be short, because a starting node neither
// votes nor accepts entries until it has applied the log above its snapshot.
func (r *Raft) snapshotAfter() int64 {
	return min(max(2*r.lastSnapshot(), r.opts.leastLog), r.opts.SnapshotBytes)
}

// lastSnapshot returns the size of the newest snapshot, 0 if there is none.
func (r *Raft) lastSnapshot() int64 {
	if list, err := r.store.Snapshots.List(); err == nil && len(list) > 0 {
		return list[0].Size
	}
	return 0
}

// setTrailing tells raft how many entries to keep behind a snapshot. ReloadConfig applies zero fields too, so it gets
// the whole current configuration.
func (r *Raft) setTrailing() error {
	conf := r.raft.ReloadableConfig()
	conf.TrailingLogs = r.sizes.trailing(r.opts.TrailingBytes)
	return r.raft.ReloadConfig(conf)
}
