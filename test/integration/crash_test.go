//go:build unix

package integration

import (
	"testing"
	"time"
)

// TestCrashIsNoWrongSetting: supervisors don't restart a node that exits with 2, which Go does by
// itself after a panic.
func TestCrashIsNoWrongSetting(t *testing.T) {
	parallel(t)
	c := newCluster(t, simOptions(1))
	bot := program(t, "./test/integration/testbot")
	joe := c.New("joe", "--bootstrap")
	c.Launch(joe, bot)
	c.WaitServing("joe")
	c.WaitReady()
	c.say(0, "!crash")
	const bySignal = -1
	if code := c.WaitExit("joe", 30*time.Second); code != bySignal || !joe.proc.Logged("panic: asked to crash") {
		t.Errorf("after a panic: exit code %d", code)
	}
	c.Launch(c.New("mike", "--log-level", "loud"), bot)
	if code := c.WaitExit("mike", 30*time.Second); code != 2 {
		t.Errorf("with a wrong setting: exit code %d", code)
	}
}
