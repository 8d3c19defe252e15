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
		if err := checkKV(change); err != nil {
			return 0, err
		}
	}
	cmd.ID = rand.Uint64() | 1
	res, err := r.Command(ctx, cmd)
	return res.Version, err
}

func checkKV(change fsm.KVChange) error {
	if len(change.Key) == 0 || len(change.Key) > fsm.MaxKey || len(change.Value) > fsm.MaxValue {
		return fmt.Errorf("%w: key must be 1 to %d bytes long, and value at most %d bytes",
			ErrBadRequest, fsm.MaxKey, fsm.MaxValue)
	}
	return nil
}

// WriteKeys makes all of the changes or none.
func (r *Replica) WriteKeys(ctx context.Context, bot string, changes []fsm.KVChange) error {
	for _, change := range changes {
		if err := checkKV(change); err != nil {
			return err
		}
	}
	_, err := r.Command(ctx, &fsm.KVBatch{Bot: bot, ID: rand.Uint64() | 1, Changes: changes})
	return err
}
