//go:build unix

package integration

import (
	"testing"

	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testcluster"
)

// TestCrashIsNoWrongSetting: supervisors don't restart a node that exits with 2, which Go does by
// itself after a panic.
func TestCrashIsNoWrongSetting(t *testing.T) {
	t.Parallel()
	c := newCluster(t, testcluster.Options(1))
	c.Program.Bot = testbot.Talk
	joe := c.Start("joe", "--bootstrap")
	c.WaitReady()
	c.Say(0, "!crash")
	const bySignal = -1
	if code := c.WaitExit("joe"); code != bySignal || !joe.Proc.Logged("panic: asked to crash") {
		t.Errorf("after a panic: exit code %d", code)
	}
	c.Launch(c.New("mike", "--log-level", "loud"))
	if code := c.WaitExit("mike"); code != 2 {
		t.Errorf("with a wrong setting: exit code %d", code)
	}
}
