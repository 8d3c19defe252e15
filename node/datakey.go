package node

import (
	"context"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/storage/datakey"
)

// rulesEncrypted is the first version of the rules (the cluster's data format) under which the log and snapshots are
// encrypted. Under older rules a node must be able to go back to a version of botnode that can't read encrypted files.
const rulesEncrypted = 7

// purgeRetry is the wait after a failure to remove the unencrypted log and snapshots.
const purgeRetry = 10 * time.Second

// openDataKey opens the key under which the node encrypts what it writes about people.
func (n *Node) openDataKey() (err error) {
	if n.o.Memory != nil {
		n.dataKey = n.o.Memory.dataKey
		return nil
	}
	n.dataKey, err = datakey.Open(n.o.DataDir, n.identity.DataKey(), n.o.OutsideKeys)
	return err
}

// encryptIfAllowed begins to encrypt log and snapshots if the cluster's rules allow it. A node that bootstraps or
// joins calls it before its first entry, so that it writes nothing in clear.
func (n *Node) encryptIfAllowed(rules uint64) error {
	if rules < rulesEncrypted || n.o.Memory != nil {
		return nil
	}
	r := n.raft.Load()
	used, err := r.HasState()
	if err == nil {
		// Mark the directory first, so that no older version tries to read the encrypted files that follow.
		err = n.identity.MarkEncrypted(n.dataKey.ID(), used)
	}
	if err == nil {
		r.Encrypt()
	}
	return err
}

// encryptExisting encrypts a data directory that was begun under older rules, once the cluster's rules allow that.
func (n *Node) encryptExisting(ctx context.Context) {
	if n.o.Memory != nil || n.Await(ctx, func(s *fsm.State) bool { return s.Rules >= rulesEncrypted }) != nil {
		return
	}
	_ = pause.Try(ctx, purgeRetry, func() error { // Try fails only when the node ends
		err := n.purgePlaintext(ctx)
		if err != nil && ctx.Err() == nil {
			n.log.Warn("can't finish encrypting the data directory; retrying",
				zap.String("code", "encryption_unfinished"), zap.Error(err))
		}
		return err
	})
}

// purgePlaintext begins to encrypt, and removes the log and snapshots that were written unencrypted.
func (n *Node) purgePlaintext(ctx context.Context) error {
	if err := n.encryptIfAllowed(rulesEncrypted); err != nil || !n.identity.PlaintextLeft() {
		return err
	}
	if err := n.raft.Load().Purge(ctx); err != nil {
		return err
	}
	if err := n.identity.MarkPlaintextRemoved(); err != nil {
		return err
	}
	n.log.Info("the Raft log and snapshots are now encrypted")
	return nil
}
