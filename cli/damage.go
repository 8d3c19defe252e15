package cli

import (
	"errors"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/internal/datakey"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/backup"
)

// Hints for a data directory that a node can't start on.
const (
	hintDamaged = "move the directory aside, start the node with an empty one and the same --id, and `botnode join` it: the cluster has what it held. " +
		"If it was the only node: `botnode start --bootstrap` with an empty directory, then `botnode snapshot restore`"
	hintRestore = "if the other nodes have a leader, do that: move the directory aside, start with an empty one, and `botnode join`. If they haven't, `botnode recover`"
	hintKey     = "nothing was changed. If the key is lost for good, so is the directory: " + hintDamaged
	hintRecover = "it goes on where it was cut off"
)

// explainDataDir logs why a node can't start on its data directory, and adds a hint to the error.
func explainDataDir(log *zap.Logger, err error) error {
	why := func(code, hint string, is ...error) bool {
		for _, cause := range is {
			if errors.Is(err, cause) {
				log.Error("the data directory can't be used", zap.String("code", code), zap.Error(err), zap.String("hint", hint))
				err = admin.WithHint(err, hint)
				return true
			}
		}
		return false
	}
	_ = why("data_damaged", hintDamaged, store.ErrDamaged, node.ErrLogMissing, membership.ErrCorruptIdentity) ||
		why("data_key_refused", hintKey, datakey.ErrNeeded, datakey.ErrWrong, datakey.ErrLost) ||
		why("restore_unfinished", hintRestore, consensus.ErrRestoreUnfinished) ||
		why("recovery_unfinished", hintRecover, backup.ErrRecovering)
	return err
}
