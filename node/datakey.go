package node

import (
	"context"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/storage/datakey"
)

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

// encrypt begins to encrypt log and snapshots. A node that bootstraps or joins calls it before its first entry, so that
// it writes nothing in clear.
func (n *Node) encrypt() error {
	if n.o.Memory != nil {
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

// encryptExisting encrypts a data directory that an early version has begun in clear. It waits for the rules, since
// until then the node can go back to that version.
func (n *Node) encryptExisting(ctx context.Context) {
	if n.o.Memory != nil || n.Await(ctx, func(s *fsm.State) bool { return s.Rules >= fsm.OldestRules }) != nil {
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
	if err := n.encrypt(); err != nil || !n.identity.PlaintextLeft() {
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
