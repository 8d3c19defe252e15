package consensus

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/base/pause"
)

// snapshotter takes a snapshot when the log above the last one has grown large, or would take long to apply. It
// also replaces a snapshot that a leader can't read.
type snapshotter struct {
	r *Raft
	// due holds one token if the log's size may call for a snapshot. slow holds one if the time to replay the log may
	// call for a snapshot.
	due, slow chan struct{}
	// unreadable holds one token if raft has failed to read a snapshot.
	unreadable chan struct{}
	// effort is Options.Effort when the last snapshot began.
	effort atomic.Int64
	// lastSize is the size of the newest snapshot. limit is how many bytes of log above it call for the next one.
	lastSize, limit atomic.Int64
	// exclusive serializes snapshots, installations, purges and restores, so that each knows which snapshot is the
	// newest.
	exclusive pause.Mutex
}

func newSnapshotter(r *Raft) *snapshotter {
	return &snapshotter{
		r: r, due: make(chan struct{}, 1), slow: make(chan struct{}, 1), unreadable: make(chan struct{}, 1),
	}
}

// noteProgress is called after entries were applied, and after entries were stored, since a leader may do these in
// either order. It doesn't block.
func (s *snapshotter) noteProgress() {
	if s.isLarge() {
		notify(s.due)
	}
	if s.isSlow() {
		notify(s.slow)
	}
}

// notify puts a token into a channel of capacity one, unless a token is there already.
func notify(in chan<- struct{}) {
	select {
	case in <- struct{}{}:
	default:
	}
}

const (
	// mostEffort is the longest that a starting node should need to apply the log above a small snapshot.
	mostEffort = 2 * time.Second
	// effortPerSnapshotByte lets that time grow with a large snapshot, to about twice the time for loading it. With a
	// fixed time, a state of ten times the size would write ten times as many bytes for each event.
	effortPerSnapshotByte = 32 * time.Nanosecond
	// pauseTimes sets the pause after a snapshot, during which the time to replay the log calls for no further
	// snapshot. The pause lasts this many times as long as the snapshot took. Without it, one snapshot would follow the
	// other while all of a bot's guilds arrive.
	pauseTimes = 4
	// snapshotRetry keeps a failing snapshot from being tried again with every append.
	snapshotRetry = 10 * time.Second
	// behindRetry is the pause after a snapshot that raft has refused because it came too early: see behindMembers.
	behindRetry = time.Second
)

// behindMembers reports whether raft has refused a snapshot because a committed change of members isn't applied yet.
// That is usual on a node that has just joined, and no failure.
func behindMembers(err error) bool {
	return err != nil && strings.Contains(err.Error(), "cannot take snapshot now")
}

// uncovered returns how many bytes of log a snapshot would cover that the newest one doesn't. Only applied entries
// count: a node that has just started has stored many entries, but a snapshot of its state would contain none of them.
func (s *snapshotter) uncovered() int64 {
	return s.r.sizes.between(s.r.store.Snapshots.Newest(), s.r.fsm.applied.load())
}

func (s *snapshotter) isLarge() bool { return s.uncovered() >= s.limit.Load() }

func (s *snapshotter) isSlow() bool {
	allowed := max(mostEffort, time.Duration(s.lastSize.Load())*effortPerSnapshotByte)
	return time.Duration(s.r.opts.Effort()-s.effort.Load()) >= allowed
}

// scheduleNext sets when the next snapshot is due, from the size of the newest one.
func (s *snapshotter) scheduleNext() {
	s.lastSize.Store(s.r.lastSnapshot())
	s.limit.Store(s.r.snapshotAfter())
}

func (s *snapshotter) start() { s.r.wg.Go(s.run) }

// run takes each snapshot that becomes due, until the node closes.
func (s *snapshotter) run() {
	for pause := time.Duration(0); s.await(pause); {
		start := time.Now()
		err := s.r.Snapshot(s.r.ctx)
		pause = pauseTimes * time.Since(start)
		if err == nil || errors.Is(err, ErrNothingToSnapshot) {
			continue
		}
		retry := behindRetry
		if !behindMembers(err) {
			retry = snapshotRetry
			s.r.log.Warn("snapshot failed", zap.Error(err), zap.String("code", "snapshot_failed"))
		}
		select {
		case <-time.After(retry):
		case <-s.r.ctx.Done():
			return
		}
	}
}

// await waits until a snapshot is due. The log's size can make one due at any time, but the other reasons can do so
// only after the pause. Each condition is checked again, because its token may be older than the last snapshot. await
// reports false when the node closes.
func (s *snapshotter) await(pause time.Duration) bool {
	var slow, unreadable <-chan struct{}
	paused := time.After(pause)
	for {
		select {
		case <-paused:
			slow = s.slow
			unreadable = s.unreadable
		case <-unreadable:
			if s.isDamaged() {
				return true
			}
		case <-slow:
			if s.isSlow() {
				return true
			}
		case <-s.due:
			if s.isLarge() {
				return true
			}
		case <-s.r.ctx.Done():
			return false
		}
	}
}

// Snapshot takes a snapshot now and compacts the log behind it.
func (r *Raft) Snapshot(ctx context.Context) error {
	start := time.Now()
	err := r.await(ctx, func() error {
		r.snapshots.exclusive.Lock()
		defer r.snapshots.exclusive.Unlock()
		r.disk.isSnapshotting.Store(true)
		defer r.disk.isSnapshotting.Store(false)
		if err := r.setTrailing(); err != nil {
			return err
		}
		effort := r.opts.Effort()
		err := r.raft.Snapshot().Error()
		if err == nil || errors.Is(err, raft.ErrNothingNewToSnapshot) {
			r.snapshots.effort.Store(effort)
		}
		r.snapshots.scheduleNext()
		return err
	})
	if !errors.Is(err, ErrNothingToSnapshot) && !behindMembers(err) { // these are no failures
		r.opts.Metrics.SnapshotTaken(time.Since(start), err)
	}
	return err
}

// leastRest is how many bytes of log a clean shutdown may always leave above the snapshot. The next start applies that
// much in less than a second.
const leastRest = 8 << 20

// Rest takes a snapshot before a shutdown if that is quicker than replaying the log at the next start.
func (r *Raft) Rest(ctx context.Context) error {
	if r.snapshots.uncovered() < max(leastRest, r.snapshots.lastSize.Load()/8) {
		return nil
	}
	if err := r.Snapshot(ctx); err != nil && !errors.Is(err, ErrNothingToSnapshot) {
		return err
	}
	return nil
}

// snapshotAfter returns how many bytes of new log trigger the next snapshot: four times the size of the last one,
// within bounds, and never less than twice that size. So the snapshots that the log's size calls for write between a
// quarter and half as many bytes to the disk as the log does.
func (r *Raft) snapshotAfter() int64 {
	last := r.snapshots.lastSize.Load()
	return max(min(max(4*last, r.opts.leastLog), r.opts.SnapshotBytes), 2*last)
}

// lastSnapshot returns the size of the newest snapshot, 0 if there is none.
func (r *Raft) lastSnapshot() int64 {
	if list, err := r.store.Snapshots.List(); err == nil && len(list) > 0 {
		return list[0].Size
	}
	return 0
}

// setTrailing tells raft how many entries to keep behind a snapshot.
func (r *Raft) setTrailing() error {
	trailing := r.sizes.trailing(r.opts.TrailingBytes)
	return r.reload(func(conf *raft.ReloadableConfig) { conf.TrailingLogs = trailing })
}
