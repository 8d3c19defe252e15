package replica

import (
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/botnode/botnode/fsm"
)

// WriteKV changes a key of a bot's store, and returns the key's new version. It gives the command a random ID, by
// which the log recognizes a duplicate.
func (r *Replica) WriteKV(ctx context.Context, cmd *fsm.KVWrite) (version uint64, err error) {
	if k, v := len(cmd.Change.Key), len(cmd.Change.Value); k == 0 || k > fsm.MaxKey || v > fsm.MaxValue {
		return 0, fmt.Errorf("%w: a key has 1 to %d bytes, a value at most %d", ErrBadRequest, fsm.MaxKey, fsm.MaxValue)
	}
	if fsm.IsTimer(cmd.Change.Key) {
		allowed := false
		r.View(func(s *fsm.State) { allowed = s.Allows(fsm.KindFire) })
		if !allowed {
			return 0, fmt.Errorf("%w: a node of the cluster runs an older version that has no timers: upgrade it", ErrBadRequest)
		}
	}
	cmd.ID = rand.Uint64() | 1
	res, err := r.Command(ctx, cmd)
	return res.Version, err
}
