package node_test

import (
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
)

// TestHoldBotsOnAUsedDirectory: the node warns that nothing is held, and a restore holds unless told not to.
func TestHoldBotsOnAUsedDirectory(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		core, logs := observer.New(zap.WarnLevel)
		hold := false
		l, ctx := secureLab(t, 1, func(_ string, o *node.Options) { o.HoldBots, o.Logger = hold, zap.New(core) })
		warned := func() bool { return logs.FilterField(zap.String("code", "bots_not_held")).Len() > 0 }
		if warned() {
			t.Error("a warning without the flag")
		}
		l.Kill("node1")
		hold = true
		must(t, l.Restart(ctx, "node1"))
		wait.Until(t, "the warning", warned)
		must(t, l.WaitSettled(ctx))
		file := save(t, ctx, l.Node("node1"))
		for _, asked := range []*bool{new(bool), nil} {
			res, err := restore(ctx, l.Node("node1"), file, api.RestoreOptions{Hold: asked})
			must(t, err)
			if (res.Held != "") != (asked == nil) {
				t.Errorf("--hold=false %v: held %q", asked != nil, res.Held)
			}
		}
	})
}
