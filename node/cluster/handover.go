package cluster

import (
	"context"
	"errors"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
)

// Supervisors kill a process that hasn't ended 10 or 30 s after SIGTERM. A killed node hands nothing
// over, so a stopping node gives up earlier on a hand-over that makes no progress.
const (
	// moveTimeout is how long to wait for the next shard to move. If none does, there is no majority,
	// or the other nodes are stopping, too.
	moveTimeout = 3 * time.Second
	// settleTimeout is how long the last acknowledgements and yields may take once the handlers have returned.
	settleTimeout = 2 * time.Second
	// transferTimeout bounds the transfer of the leadership.
	transferTimeout = time.Second
)

// HandOver prepares this node's stop. It hands the node's shards over to other nodes, waits for its handlers, and then
// hands its leadership over. The context shards bounds the first step, and the context handlers the second. A node that
// is alone in its cluster only waits for its handlers.
func (m *Member) HandOver(ctx, shards, handlers context.Context) {
	if m.o.Peers.Alone() {
		m.finishRuns(handlers)
		return
	}
	m.addHandOver(1)
	moving, end := m.whileMoving(shards)
	moved := m.await(moving, func() bool { return m.ownedShards() == 0 })
	end()
	if !moved {
		m.o.Log.Warn("stopping although some shards could not be moved to other nodes",
			zap.String("code", "handover_incomplete"))
	}
	for m.finishRuns(handlers) && moved {
		settling, cancel := context.WithTimeout(handlers, settleTimeout)
		idle := m.await(settling, m.o.Manager.Idle)
		cancel()
		// Entries that can't be passed to the shards' new owners go on running here, so wait for those runs too.
		if _, running := m.o.Manager.Handling(); idle || running == 0 {
			break
		}
	}
	m.handLeadershipOver(ctx)
}

// finishRuns waits for the handlers that run, and reports whether all have returned. Without a leader the handlers can
// commit nothing, so it gives up once no leader has answered for moveTimeout.
func (m *Member) finishRuns(ctx context.Context) bool {
	if _, running := m.o.Manager.Handling(); running > 0 {
		m.o.Log.Info("waiting for running handlers", zap.Int("handlers", running))
	}
	fresh := time.Now()
	ctx, end := cancelOnError(ctx, func(now time.Time) error {
		if m.o.Manager.Fresh() {
			fresh = now
		}
		if now.Sub(fresh) >= moveTimeout {
			return errStuck
		}
		return nil
	})
	defer end()
	left := m.o.Manager.FinishRuns(ctx)
	if left > 0 {
		hint := "raise --handler-drain-timeout, and the supervisor's stop timeout with it"
		if errors.Is(context.Cause(ctx), errStuck) {
			hint = "the cluster has no leader: stop one node at a time"
		}
		m.o.Log.Warn("stopping although handlers still run; they will run again",
			zap.String("code", "handlers_interrupted"), zap.Int("handlers", left), zap.String("hint", hint))
	}
	return left == 0
}

// await reports whether done becomes true before ctx ends.
func (m *Member) await(ctx context.Context, done func() bool) bool {
	for !done() {
		select {
		case <-m.o.State.Changed():
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// handLeadershipOver gives the leadership away, if this node has it.
func (m *Member) handLeadershipOver(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	if !m.o.Raft.IsLeader() {
		return
	}
	if err := m.o.Raft.TransferLeadership(ctx, ""); err != nil {
		m.o.Log.Warn("failed to transfer leadership", zap.String("code", "transfer_failed"), zap.Error(err))
	}
}

// progress tracks a hand-over.
type progress struct {
	last   time.Time // when the last shard moved, or the hand-over began
	shards int       // the node's shard count at that time
}

// stuck reports whether to give up, given the node's current shard count.
func (p *progress) stuck(now time.Time, shards int) bool {
	if shards < p.shards {
		p.shards = shards
		p.last = now
	}
	return now.Sub(p.last) >= moveTimeout
}

var errStuck = errors.New("moving this node's shards to other nodes is making no progress")

// whileMoving returns a context that is cancelled once the hand-over makes no progress, or when end is called.
func (m *Member) whileMoving(ctx context.Context) (_ context.Context, end func()) {
	p := progress{last: time.Now(), shards: m.ownedShards()}
	return cancelOnError(ctx, func(now time.Time) error {
		if p.stuck(now, m.ownedShards()) {
			return errStuck
		}
		return nil
	})
}

// ownedShards counts this node's shards.
func (m *Member) ownedShards() (shards int) {
	m.o.State.View(func(s *fsm.State) {
		for _, name := range s.BotNames() {
			for _, sh := range s.Bot(name).Shards() {
				if sh.Owner == m.o.Self {
					shards++
				}
			}
		}
	})
	return shards
}

// HandOvers returns how many leaves and stops are handing this node's shards over. There can be two,
// since a leave continues after its client has given up.
func (m *Member) HandOvers() int32 { return m.handOvers.Load() }

// addHandOver adjusts the count of leaves and stops in progress. The node gets no shards while it is positive.
func (m *Member) addHandOver(by int32) {
	m.handOverMu.Lock()
	defer m.handOverMu.Unlock()
	m.o.Manager.SetLeaving(m.handOvers.Add(by) > 0)
}
