package cli

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/errs"
)

// TestRemoveTheOnlyBot removes it from a running node, and adds it again.
func TestRemoveTheOnlyBot(t *testing.T) {
	joe := startNode(t, simulated(t), "joe", t.TempDir(), "--bootstrap")
	defer joe.stop()
	joe.must("wait", "--for", "ready", "--timeout", "20s")
	joe.must("kv", "put", "greeting", "hello")
	measured := func() bool { return strings.Contains(scrape(t, joe.http+"/metrics"), `bot="default"`) }
	for _, c := range []struct {
		args []string
		code int
		says string
	}{
		{[]string{"bot", "remove", "default"}, errs.ExitUsage, "--yes"},
		{[]string{"bot", "remove", "music"}, errs.ExitFailed, "the bots are: default"},
		{[]string{"kv", "get", "greeting"}, 0, "hello"},
		{[]string{"bot", "remove", "default", "--yes"}, 0, "is removed"},
		{[]string{"status", "--check"}, errs.ExitFailed, "botnode bot add default"},
		{[]string{"wait", "--for", "ready", "--timeout", "1s"}, errs.ExitFailed, "was removed"},
	} {
		if c.args[0] == "kv" && !measured() {
			t.Error("the bot has no metrics")
		}
		if code, out := joe.run(c.args...); code != c.code || !strings.Contains(out, c.says) {
			t.Errorf("%v: exit code %d: %s", c.args, code, out)
		}
	}
	if measured() {
		t.Error("the removed bot has metrics")
	}
	joe.must("bot", "add", "default")
	joe.must("wait", "--for", "ready", "--timeout", "20s")
	if code, out := joe.run("kv", "get", "greeting"); code != errs.ExitFailed {
		t.Errorf("the new bot has the old key: %s", out)
	}
}
