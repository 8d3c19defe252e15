package keys

import (
	"context"
	"fmt"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/pause"
)

// replayTime bounds Enable's wait until the node has applied its own log.
const replayTime = 5 * time.Minute

// Enable gives TLS to a cluster that has none, if this is its only node. It is called after Attach,
// before the node starts, and does nothing for a node that has keys or no cluster.
//
// The steps are a founder's: one durable write of trust.json here, and the Charter once the node leads
// (Establish). After a crash before the write the directory is as it was. After the write every start
// has TLS, whatever its flags, and proposes the Charter until it is in the state.
func (k *Keys) Enable(ctx context.Context) error {
	cluster := k.o.ClusterID()
	if !k.Lacking() || cluster == "" {
		return nil
	}
	if servers := k.node.Raft.Servers(); len(servers) != 1 || servers[0].ID != k.o.ID {
		return fmt.Errorf("this is not the only node of its cluster: start it as before, and have the others "+
			"`botnode leave` first; %w", ErrPlain)
	}
	// A node that has lost its trust.json looks the same until it has applied its whole log.
	ctx, cancel := context.WithTimeout(ctx, replayTime)
	defer cancel()
	err := pause.Until(ctx, func() bool {
		_, applied := k.node.Raft.Established()
		return applied
	})
	switch {
	case err != nil:
		return fmt.Errorf("TLS is not turned on, since the node has not applied its log: %w", err)
	case k.Missing():
		return ErrGone
	}
	if err := k.Found(cluster); err != nil {
		return err
	}
	k.o.Log.Warn("the cluster has TLS from now on, and encrypts its backups: keep the key of `botnode tls backup-key`",
		zap.String("code", "tls_enabled"))
	return nil
}
