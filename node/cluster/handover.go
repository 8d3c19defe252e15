package cluster

import (
	"context"
	"errors"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
)

// Supervisors kill a process that hasn't ended ten seconds after SIGTERM. A killed node hands nothing
// over, so a stopping node gives up earlier on a hand-over that makes no progress.
const (
	// moveTimeout is how long to wait for the next shard to move. If none does, there is no majority,
	// or the other nodes are stopping, too.
	moveTimeout = 3 * time.Second
	// runTimeout is how long handlers may go on once the shards are gone. Then they are
	// cancelled, and run again on another node.
	runTimeout = 4 * time.Second
	// transferTimeout bounds the transfer of the leadership.
	transferTimeout = time.Second
)

// HandOver hands the node's shards over until the context shards ends, and then its leadership. It does
// nothing on a node that is alone.
func (m *Member) HandOver(ctx, shards context.Context) {
	if m.o.Peers.Alone() {
		return
	}
	m.addHandOver(1)
	moving, end := m.whileMoving(shards)
	m.awaitIdle(moving)
	end()
	m.handLeadershipOver(ctx)
}

// awaitIdle waits until the node has no shard and runs nothing, or until ctx ends.
func (m *Member) awaitIdle(ctx context.Context) {
	for !m.o.Manager.Idle() {
		select {
		case <-m.o.State.Changed():
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			m.o.Log.Warn("stopping although some shards could not be moved to other nodes",
				zap.String("code", "handover_incomplete"))
			return
		}
	}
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
		p.shards, p.last = shards, now
	}
	if shards > 0 {
		return now.Sub(p.last) >= moveTimeout
	}
	return now.Sub(p.last) >= runTimeout
}

var errStuck = errors.New("moving this node's shards to other nodes is making no progress")

// whileMoving returns a context that ends once the hand-over makes no progress, or
// with end.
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
