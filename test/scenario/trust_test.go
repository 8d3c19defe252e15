//go:build unix

package scenario

import (
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestBotTokenFromTheCluster: nodes that were never given the bot's token serve it
// when the one that was is gone, and go on with another token that is set while
// they run, once Discord refuses the first.
func TestBotTokenFromTheCluster(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(3))
		first := c.Token
		c.Secure()
		c.Load(3*time.Second, func() { c.Kill9("joe") })
		c.WaitAll("two nodes serve", c.Served)
		account, _, _ := strings.Cut(first, ".")
		second := account + ".another-token.of-the-same-bot"
		file := c.File("second-token", second)
		begun := time.Now()
		c.Load(3*time.Second, func() {
			c.Sim.ReplaceToken(second)
			wait.For(t, "discord refuses the bot", func() error {
				return wait.That(c.Nodes["mike"].Proc.Logged("bot_refused") ||
					c.Nodes["robert"].Proc.Logged("bot_refused"), "not yet")
			})
			begun = time.Now()
			c.OK("mike", "bot-token", "set", "--file", file)
			c.WaitAll("the bot is back", c.Served)
			t.Logf("from `bot-token set` to all shards served: %v", time.Since(begun))
		})
		c.Restart("joe") // without a token of its own by now
		c.WaitReady()
		c.Intact()
		for id, n := range c.Nodes {
			for _, token := range []string{first, second} {
				if strings.Contains(n.Proc.Log(), token) {
					t.Errorf("a token is in %s's log", id)
				}
			}
		}
	})
}
