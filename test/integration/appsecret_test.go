//go:build unix

package integration

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestSecretsOfTheProgram has handlers quote their settings in an error, a panic and a line of the log.
func TestSecretsOfTheProgram(t *testing.T) {
	parallel(t)
	c := newCluster(t, simOptions(1))
	c.config = c.keep("bot.yaml", fmt.Sprintf("app: {password: 'canary \"one\"', weather: unnamed-two}\n"+
		"bots: {default: {discord_api: %q, max_attempts: 1}}\n", c.sim.APIURL()))
	joe := c.New("joe", "--bootstrap")
	c.Launch(joe, program(t, "./test/integration/testbot"))
	c.WaitServing("joe")
	c.WaitReady()
	c.say(0, "!quote")
	c.say(0, "!quote panic")
	c.poll("both are dead letters", 30*time.Second, func() error {
		said := c.OK("joe", "dead-letter", "list", "--json")
		return yes(strings.Count(said, "refused") == 2, "%s", said)
	})
	res, err := c.http.Get("http://" + joe.http + "/v1/overview")
	must(t, err)
	defer func() { _ = res.Body.Close() }()
	var overview strings.Builder
	must(t, res.Write(&overview))
	for name, text := range map[string]string{
		"log": joe.proc.Log(), "dead letters": c.OK("joe", "dead-letter", "list", "--json"),
		"console": overview.String(),
	} {
		if strings.Contains(text, "canary") || !strings.Contains(text, "[hidden]") {
			t.Errorf("%s: %s", name, text)
		}
	}
	path := filepath.Join(c.dir, "bundle.zip")
	c.OK("joe", "debug", "bundle", "--seconds", "0", path)
	for name, text := range unzip(t, path) {
		if strings.Contains(string(text), "canary") || strings.Contains(string(text), "unnamed-two") {
			t.Errorf("%s has a setting", name)
		}
	}
}
