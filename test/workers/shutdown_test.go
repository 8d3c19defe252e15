//go:build workers && linux

package workers

import (
	"os"
	"regexp"
	"slices"
	"syscall"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// The other two servers have gone, and the majority with them, before the bot's server is shut down. They are also the
// first to come back.
func TestSaveAtExitCountsWhenServersStopInTurn(t *testing.T) {
	t.Parallel()
	useRateLimits(t)
	inEachLibrary(t, func(t *testing.T, command []string) {
		discordPy.skipIfShort(t, command)
		t.Parallel()
		command = withProgram(command, "kinds")
		k := kind{name: "saves-after-goodbye"}
		plain := newBotRun(t, k, command, byCtrlC, false)
		plain.set("first")
		plain.restart()

		x := &botRun{site: newSite(t, 1)}
		x.File("settings.json", "[]")
		x.startNodes(setup{
			command: command, flags: []string{"--files", "settings.json"}, env: []string{"KIND=" + k.name},
			homes: true, copied: []string{command[1], "shop.js", "shop.py", "settings.json"},
		})
		c := x.node
		wait.For(t, "the cluster is well", c.well)
		x.set("first")
		last := c.active()
		others := slices.DeleteFunc(slices.Clone(nodes), func(id string) bool { return id == last.node })
		stopOthers := func() {
			for _, id := range others {
				c.end(syscall.SIGTERM, id)
			}
			wait.Until(t, "the bot is paused", func() bool { return stat(last.pid)[0] == "T" })
		}
		if !testing.Short() { // if they only reboot, the bot goes on with what it has in memory
			stopOthers()
			c.launch(others...)
			wait.For(t, "the files are replicated again", c.well)
			c.Must(wait.That(c.active() == last, "the bot was restarted"))
		}
		stopOthers()
		c.end(syscall.SIGTERM, last.node)
		if got, want := len(x.Visible("goodbye")), len(plain.Visible("goodbye")); got != want {
			t.Errorf("the bot has said goodbye %d times, and %d times under a plain supervisor", got, want)
		}

		forgetBoot(c, last.node)
		c.launch(others...)
		c.awaitObstacle(api.WorkerLacksWrites)
		c.launch(last.node)
		wait.For(t, "the cluster is well", c.well)
		c.kill(last.node)
		x.await("ready", 3)
		x.Dir = c.Nodes[c.active().node].Home
		wantNoWorse(t, "lost settings", plain.lostSettings(), x.lostSettings())
	})
}

// forgetBoot makes a node's files those of a machine that has rebooted.
func forgetBoot(c *cluster, id string) {
	marker := c.Nodes[id].Home + "/.botnode-files"
	c.Must(os.WriteFile(marker, bootField.ReplaceAll([]byte(c.contents(marker)), []byte(`"boot":"earlier"`)), 0o600))
}

var bootField = regexp.MustCompile(`"boot":"[^"]*"`)
