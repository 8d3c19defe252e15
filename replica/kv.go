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
	for _, change := range append([]fsm.KVChange{cmd.Change}, cmd.Also...) {
		if err := r.checkKV(change); err != nil {
			return 0, err
		}
	}
	cmd.ID = rand.Uint64() | 1
	res, err := r.Command(ctx, cmd)
	return res.Version, err
}

func (r *Replica) checkKV(change fsm.KVChange) error {
	if len(change.Key) == 0 || len(change.Key) > fsm.MaxKey || len(change.Value) > fsm.MaxValue {
		return fmt.Errorf("%w: key must be 1 to %d bytes long, and value at most %d bytes",
			ErrBadRequest, fsm.MaxKey, fsm.MaxValue)
	}
	if fsm.IsTimer(change.Key) {
		allowed := false
		r.View(func(s *fsm.State) { allowed = s.Allows(fsm.KindFire) })
		if !allowed {
			return fmt.Errorf("%w: a node runs an older version that doesn't support timers: upgrade it",
				ErrBadRequest)
		}
	}
	return nil
}

// WriteKeys makes all of the changes or none. It needs the rules that have fsm.KVBatch.
func (r *Replica) WriteKeys(ctx context.Context, bot string, changes []fsm.KVChange) error {
	for _, change := range changes {
		if err := r.checkKV(change); err != nil {
			return err
		}
	}
	_, err := r.command(ctx, func(s *fsm.State) (fsm.Command, error) {
		if !s.Allows(fsm.KindKVBatch) {
			return nil, fmt.Errorf(
				"%w: batch writes need a newer data format (rules version 7): finish upgrading the cluster", ErrRefused)
		}
		return &fsm.KVBatch{Bot: bot, ID: rand.Uint64() | 1, Changes: changes}, nil
	})
	return err
}
