//go:build unix

package integration

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/testkit/testcluster"
)

func TestCommandsForWorkersAtAGoClusterThatWasMadeByHand(t *testing.T) {
	t.Parallel()
	c := newCluster(t, testcluster.Options(1))
	c.Program.Bot = crashingBot
	c.Start("joe", "--bootstrap")
	c.WaitReady()
	for line, cure := range map[string]string{
		"env set KEY=value": "restart one node at a time",
		"rollback":          "restart one node at a time",
		"stop":              "systemctl stop",
		"files list":        "botnode kv",
	} {
		res := c.CLI("joe", strings.Fields(line)...)
		c.Wants(line, res.Code, 1, res.Stderr, "this bot is in Go", cure)
	}
	c.OK("joe", "status")
}
