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
var errHeld = errors.New("the cluster's bots are held offline until you run `botnode unhold`")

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
	if !n.o.HoldBots || pause.Poll(ctx, 100*time.Millisecond, known) != nil || n.held() != nil {
		return
	}
	n.log.Warn("--hold-bots has no effect, and the bots WILL connect to Discord: "+
		"the flag applies only to a new cluster or a restore. "+
		"To test a restore, stop this node and start it with an empty --data-dir", zap.String("code", "bots_not_held"))
}
