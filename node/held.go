package node

import (
	"context"
	"errors"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
)

// errHeld is why a held cluster sends nothing to Discord, and serves no client of the proxy.
var errHeld = errors.New("the cluster's bots are held until `botnode release`")

// held returns errHeld while the bots are held. With Options.HoldBots they also are until the first
// entry of the log, which has the hold, is applied.
func (n *Node) held() (err error) {
	n.View(func(s *fsm.State) {
		if s.BotsHeld != "" || n.o.HoldBots && s.ClusterID == "" {
			err = errHeld
		}
	})
	return err
}

// warnIfNotHeld warns if Options.HoldBots holds nothing, since the cluster was made before this start.
// It waits until the node has caught up, because the log may have a release after the hold.
func (n *Node) warnIfNotHeld(ctx context.Context) {
	known := func() (founded bool) {
		n.View(func(s *fsm.State) { founded = s.ClusterID != "" })
		return founded && n.CaughtUp()
	}
	if !n.o.HoldBots || pause.Asking(ctx, 100*time.Millisecond, known) != nil || n.held() != nil {
		return
	}
	n.log.Warn("the bots are NOT held and connect to Discord: --hold-bots holds only a new cluster, or after a restore. "+
		"For a trial, stop this node and start it with an empty --data-dir", zap.String("code", "bots_not_held"))
}
