package node

import (
	"context"
	"errors"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
)

// errHeld is the reason why a cluster whose bots are held offline sends nothing to Discord, and serves no client of the
// proxy.
var errHeld = errors.New("the cluster's bots are held offline until you run `botnode unhold`")

// held returns errHeld while the bots are held offline.
func (n *Node) held() (err error) {
	n.View(func(s *fsm.State) {
		// With HoldBots the hold is in the first entry of the log. It also counts before that entry is applied.
		holdIsComing := n.o.HoldBots && s.ClusterID == ""
		if s.BotsHeld != "" || holdIsComing {
			err = errHeld
		}
	})
	return err
}

// warnIfNotHeld warns if Options.HoldBots has no effect, since the cluster was made before this start. It first waits
// until the node has caught up, because a later entry of the log may have ended the hold.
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
