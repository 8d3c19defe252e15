package start

import (
	"errors"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/storage/datakey"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/backup"
	"github.com/botnode/botnode/node/keys"
	"github.com/botnode/botnode/trust"
)

// Hints for a data directory that a node can't start on.
const (
	hintDamaged = "move the data directory aside. Then run `botnode setup` again. " +
		"Without setup, start the node with an empty directory and the same --id, " +
		"and run `botnode join` to copy the state from the other nodes. If this was the only node, " +
		"run `botnode start --bootstrap` with the empty directory, then `botnode backup restore`"
	hintRestore = "if the other nodes have a leader, move this node's data directory aside, " +
		"and run `botnode setup` again, or without setup start the node with an empty one, and run `botnode join`. " +
		"If they have no leader, run `botnode recover`"
	hintKey = "nothing was changed. If the key is permanently lost, the data can't be decrypted. " +
		"In that case, " + hintDamaged
	hintContradicted = "its data is kept, and you have to choose. To keep these writes, and lose what the other " +
		"nodes have written without them: stop all nodes, run `botnode recover` on this data directory, and let the " +
		"others join with empty ones. To give these writes up: move this data directory aside, and run " +
		"`botnode setup` again, or without setup start the node with an empty one, and run `botnode join`"
	hintRecover = "run `botnode recover` again: it resumes where it was interrupted"
)

// explainDataDir logs why a node can't start on its data directory, and adds a hint to the error.
func explainDataDir(log *zap.Logger, err error) error {
	why := func(code, hint string, is ...error) bool {
		for _, cause := range is {
			if errors.Is(err, cause) {
				log.Error("the data directory can't be used", zap.String("code", code),
					zap.Error(err), zap.String("hint", hint))
				err = errs.WithHint(err, hint)
				return true
			}
		}
		return false
	}
	_ = why("data_damaged", hintDamaged, store.ErrDamaged, node.ErrLogMissing, membership.ErrCorruptIdentity,
		trust.ErrCorruptKeychain, keys.ErrGone) ||
		why("log_contradicted", hintContradicted, membership.ErrContradicted) ||
		why("data_key_refused", hintKey, datakey.ErrNeeded, datakey.ErrWrong, datakey.ErrLost) ||
		why("restore_unfinished", hintRestore, consensus.ErrRestoreUnfinished) ||
		why("recovery_unfinished", hintRecover, backup.ErrRecovering)
	return err
}
