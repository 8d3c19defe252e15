package shard

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/botnode/botnode/fsm"
)

// awaitRevision waits until this node's store has the revision at which a commit was refused, or the run is cancelled.
// Until then the refused transaction keeps its place. Otherwise a node that lags would compute its whole chain from the
// same stale value again and again, and each refused link would add to its lag.
func (x *execution) awaitRevision(revision uint64) {
	for {
		changed := x.d.m.o.Machine.Changed()
		isBehind := false
		x.d.m.o.Machine.View(func(_ uint64, s *fsm.State) {
			b := s.Bot(x.run.Entry.Bot)
			isBehind = b != nil && s.Generation == x.generation && b.KVRev() < revision
		})
		if !isBehind {
			return
		}
		select {
		case <-changed:
		case <-x.ctx.Done():
			return
		}
	}
}

// conflictBackoff waits after a conflict. The first tries wake as soon as this node applies another entry, since a
// conflict may come without a revision. The random wait grows with each try, so that runs which compete for a key
// don't collide again.
func (x *execution) conflictBackoff(try int) error {
	var changed <-chan struct{}
	if try < 2 {
		changed = x.d.m.o.Machine.Changed()
	}
	limit := time.NewTimer(time.Duration(1+rand.IntN(min(1<<min(try, 5), 20))) * time.Millisecond)
	defer limit.Stop()
	select {
	case <-changed:
	case <-limit.C:
	case <-x.ctx.Done():
		return context.Cause(x.ctx)
	}
	return nil
}

// commit proposes until the outcome is known. It calls proposed after each proposal, unless that is nil.
func (x *execution) commit(cmd fsm.Command, proposed func()) (fsm.Result, error) {
	b := fsm.Encode(x.generation, cmd)
	for {
		wait := x.d.m.submitForWait(b)
		if proposed != nil {
			proposed()
		}
		// The wait isn't bounded by x.ctx, because applying this very command on this node also ends x.ctx.
		res, err := wait()
		if err == nil || errors.Is(err, ErrTooLarge) || errors.Is(err, errStopping) {
			return res, err
		}
		select {
		case <-time.After(x.d.m.o.Timing.Retry):
		case <-x.ctx.Done():
			return fsm.Result{}, context.Cause(x.ctx)
		}
	}
}
