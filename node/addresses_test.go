package node_test

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
)

// TestAllNodesComeBackElsewhere: containers start with other addresses, all at once, and
// find each other by --join. What they find is in the configuration afterwards.
func TestAllNodesComeBackElsewhere(t *testing.T) {
	if raceDetector {
		t.Skip("raft has a race of its own when a peer's address changes: https://github.com/hashicorp/raft/issues/681")
	}
	simtest.Run(t, func(t *testing.T) {
		ids := []string{"joe", "mike", "robert"}
		var generation atomic.Int32
		addr := func(i int) string { return fmt.Sprintf("127.0.0.1:%d", 7100+10*int(generation.Load())+i) }
		l, ctx := tuned(t, "", func(id string, o *node.Options) {
			o.ClusterAddr = addr(slices.Index(ids, id))
			if generation.Load() > 0 {
				o.Join = []string{addr(0), addr(1), addr(2)}
			}
		}, ids...)
		must(t, l.PutKV(ctx, "kept", []byte("1")))
		for range 2 { // the second time by what the first has brought up to date
			for _, id := range ids {
				l.Kill(id)
			}
			generation.Add(1)
			for _, id := range ids {
				ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
				must(t, l.Restart(ctx, id))
				cancel()
			}
			must(t, l.WaitServing(ctx))
			wait.Until(t, "the configuration has the present addresses", func() bool {
				st := labtest.Status(ctx, t, l.Node("joe"))
				for i, n := range st.Nodes {
					if n.ClusterAddr != addr(i) || !n.Alive {
						return false
					}
				}
				return len(st.Nodes) == 3 && l.Node("mike").ConfiguredAddrs()[2] == addr(2)
			})
		}
	})
}
