//go:build unix

package integration

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestSecretsOfTheProgram has handlers quote their settings in an error, a panic and a line of the log.
func TestSecretsOfTheProgram(t *testing.T) {
	t.Parallel()
	c := newCluster(t, testcluster.Options(1))
	c.Config = c.File("bot.yaml", fmt.Sprintf("app: {password: 'swordfish \"one\"', weather: unnamed-two}\n"+
		"bots: {default: {discord_api: %q, max_attempts: 1}}\n", c.Sim.APIURL()))
	c.Program.Bot = testbot.Talk
	joe := c.Start("joe", "--bootstrap")
	c.WaitReady()
	c.Say(0, "!quote")
	c.Say(0, "!quote panic")
	wait.For(t, "both are dead letters", func() error {
		said := c.OK("joe", "dead-letter", "list", "--json")
		return wait.That(strings.Count(said, "refused") == 2, "%s", said)
	})
	for name, text := range map[string]string{
		"log": joe.Proc.Log(), "dead letters": c.OK("joe", "dead-letter", "list", "--json"),
		"console": c.Get("joe", "/v1/overview"),
	} {
		if strings.Contains(text, "swordfish") || !strings.Contains(text, "[hidden]") {
			t.Errorf("%s: %s", name, text)
		}
	}
	path := filepath.Join(c.Dir, "bundle.zip")
	c.OK("joe", "debug", "bundle", "--seconds", "0", path)
	for name, text := range unzip(t, path) {
		if strings.Contains(string(text), "swordfish") || strings.Contains(string(text), "unnamed-two") {
			t.Errorf("%s has a setting", name)
		}
	}
}
