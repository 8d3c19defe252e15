package leave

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
	// movePatience is how long to wait for the next shard to move. If none does, there is no majority,
	// or the other nodes are stopping, too.
	movePatience = 3 * time.Second
	// runPatience is how long handlers may go on once the shards are gone. Then they are
	// cancelled, and run again on another node.
	runPatience = 4 * time.Second
	// leadPatience bounds the transfer of the leadership.
	leadPatience = time.Second
)

// HandOver hands the node's shards over until the context shards ends, and then its leadership. It does
// nothing on a node that is alone.
func (l *Leaver) HandOver(ctx, shards context.Context) {
	if l.o.Peers.Alone() {
		return
	}
	l.add(1)
	moving, end := l.whileMoving(shards)
	l.moveAway(moving)
	end()
	l.giveLead(ctx)
}

// moveAway waits until the node has no shard and runs nothing, or until ctx ends.
func (l *Leaver) moveAway(ctx context.Context) {
	for !l.o.Manager.Idle() {
		select {
		case <-l.o.State.Changed():
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			l.o.Log.Warn("stopping with shards that could not be moved", zap.String("code", "handover_incomplete"))
			return
		}
	}
}

// giveLead gives the leadership away, if this node has it.
func (l *Leaver) giveLead(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, leadPatience)
	defer cancel()
	if !l.o.Raft.IsLeader() {
		return
	}
	if err := l.o.Raft.TransferLeadership(ctx, ""); err != nil {
		l.o.Log.Warn("leadership not transferred", zap.String("code", "transfer_failed"), zap.Error(err))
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
		return now.Sub(p.last) >= movePatience
	}
	return now.Sub(p.last) >= runPatience
}

var errStuck = errors.New("the hand-over makes no progress")

// whileMoving returns a context that ends once the hand-over makes no progress, or
// with end.
func (l *Leaver) whileMoving(ctx context.Context) (_ context.Context, end func()) {
	p := progress{last: time.Now(), shards: l.owned()}
	return while(ctx, func(now time.Time) error {
		if p.stuck(now, l.owned()) {
			return errStuck
		}
		return nil
	})
}

// owned counts this node's shards.
func (l *Leaver) owned() (shards int) {
	l.o.State.View(func(s *fsm.State) {
		for _, name := range s.BotNames() {
			for _, sh := range s.Bot(name).Shards() {
				if sh.Owner == l.o.Self {
					shards++
				}
			}
		}
	})
	return shards
}
