package consensus

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/simtest"
)

// TestJoinerDoesNotElectItself: its log ends where it was the only voter.
func TestJoinerDoesNotElectItself(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var joining atomic.Bool
		c := newCluster(t, 1, func(o *Options) { o.Joining = joining.Load })
		n := c.Leader()
		joining.Store(true)
		c.Close(n)
		n = c.Restart(n)
		time.Sleep(time.Minute)
		if n.IsLeader() {
			t.Error("it leads")
		}
		joining.Store(false)
		c.Leader()
	})
}
