package node_test

import (
	"testing"

	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// TestAStateOfBeforeTheRotationTakesNoKeysBack starts each node again from a
// snapshot that is older than a rotation. Until the log has been replayed, which
// needs the other nodes, its state is that of before: it must go on by the keys
// on its disk, or nobody would ever speak to it again.
func TestAStateOfBeforeTheRotationTakesNoKeysBack(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := secureLab(t, 3, nil)
		labtest.Put(ctx, t, l, "a")
		for _, id := range l.Living() {
			must(t, l.Node(id).TakeSnapshot(ctx))
		}
		for epoch := uint64(2); epoch <= 3; epoch++ {
			must(t, l.Node("node1").Keys().RotateTLS(ctx))
			awaitEpoch(t, l, epoch)
		}
		for i := range 3 {
			l.Kill(name(i))
			if err := l.Restart(ctx, name(i)); err != nil {
				t.Fatalf("%s: %v", name(i), err)
			}
			labtest.Put(ctx, t, l, name(i))
		}
	})
}
