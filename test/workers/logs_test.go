//go:build workers && linux

package workers

import (
	"fmt"
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestLogs: `botnode logs` has what a listener prints, and `botnode why` has it in the event's story. discord.js runs
// in the node, and discord.py under `botnode run`.
func TestLogs(t *testing.T) {
	t.Parallel()
	t.Run("start", func(t *testing.T) {
		t.Parallel()
		c := newCluster(newSite(t, 1), setup{command: discordJS.command(t), oneNode: true})
		c.checkLogs("joe")
	})
	t.Run("run", func(t *testing.T) {
		t.Parallel()
		command := discordPy.command(t)
		c := newCluster(newSite(t, 1), setup{oneNode: true})
		joe := c.Nodes["joe"]
		c.OK("joe", "client-key", "create", "bot", "--rights", "events,rest,catchup", "--out", "key")
		args := []string{"run", "--proxy", joe.Proxy, "--client-key-file", "key", "--worker-name", "laptop", "--"}
		c.supervisor = c.spawn("run", joe.Machine, testproc.Options{
			Args: append(args, command...), Env: []string{"CALLS=" + c.calls.path},
		})
		c.checkLogs("laptop")
	})
}

func (c *cluster) checkLogs(where string) {
	c.T.Helper()
	shows := func(text string, args ...string) {
		c.T.Helper()
		wait.For(c.T, args[0]+" shows "+text, func() error { return c.says(text, args...) })
	}
	// The first messages may come before the cluster has the worker's intents.
	wait.For(c.T, "the bot prints", func() error {
		_, err := c.say(sim.Say{Channel: c.channels[0], Content: "!print ready"})
		c.Must(err)
		return c.says(where+" out | ready with [hidden]", "logs")
	})
	said, err := c.say(sim.Say{Channel: c.channels[0], Content: "!print hello"})
	c.Must(err)
	shows(where+" out | hello with [hidden]", "logs")
	link := fmt.Sprintf("https://discord.com/channels/%d/%d/%d", c.Sim.GuildIDs()[0], c.channels[0], said)
	shows("printed: hello with [hidden]", "why", link)

	_, err = c.say(sim.Say{Channel: c.channels[0], Content: "!crash"})
	c.Must(err)
	shows(where+" botnode: the bot has crashed: signal: killed", "logs")
}
