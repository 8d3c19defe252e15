package keys

import (
	"context"
	"fmt"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/base/pause"
)

// replayTimeout bounds Enable's wait until the node has applied its own log.
const replayTimeout = 5 * time.Minute

// Enable gives TLS to a cluster that has none, if this is its only node. It is called after Attach, before the node
// starts, and does nothing for a node that has keys or no cluster.
//
// The steps are those of a bootstrap: one durable write of trust.json here, and the commit of the new certificate
// authority once the node leads (Establish). After a crash before the write, the directory is as it was. After the
// write every start has TLS, whatever its flags, and proposes the authority until it is in the state.
func (k *Keys) Enable(ctx context.Context) error {
	cluster := k.o.ClusterID()
	if !k.Lacking() || cluster == "" {
		return nil
	}
	if servers := k.node.Raft.Servers(); len(servers) != 1 || servers[0].ID != k.o.ID {
		return fmt.Errorf("can't enable TLS while the cluster has other nodes: "+
			"first start this node without --cluster-tls, and run `botnode leave` on the others; %w", ErrPlain)
	}
	// A node that has lost its trust.json looks the same until it has applied its whole log.
	ctx, cancel := context.WithTimeout(ctx, replayTimeout)
	defer cancel()
	err := pause.Until(ctx, func() bool {
		_, applied := k.node.Raft.Established()
		return applied
	})
	switch {
	case err != nil:
		return fmt.Errorf("can't enable TLS: the node has not finished applying its Raft log: %w", err)
	case k.Missing():
		return ErrGone
	}
	if err := k.Found(cluster); err != nil {
		return err
	}
	k.o.Log.Warn("TLS is now enabled and backups are encrypted: save the key that `botnode tls backup-key` prints",
		zap.String("code", "tls_enabled"))
	return nil
}
