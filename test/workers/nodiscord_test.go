//go:build workers && linux

package workers

import (
	"net/http"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/testcluster"
)

func TestBotLeavesAMachineWithoutDiscord(t *testing.T) {
	if testing.Short() {
		t.Skip("the scenarios have this on the virtual clock")
	}
	t.Parallel()
	for name, lose := range map[string]func(*cluster, *testcluster.Node){
		"resets": func(c *cluster, n *testcluster.Node) { c.Block(n, sim.Fault{}) },
		"403":    func(c *cluster, n *testcluster.Node) { c.Block(n, sim.Fault{Status: http.StatusForbidden}) },
		"black hole": func(c *cluster, n *testcluster.Node) {
			c.System.Break(memnet.Fault{
				From: []int{n.Machine}, To: []int{testcluster.Discord}, Link: memnet.Link{Cut: true},
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			// In the site's folder, the record of its calls would count as data that the bot mustn't leave behind.
			command := discordJS.command(t)
			c := newCluster(newSite(t, 4), setup{command: command, homes: true, copied: command[1:]})
			c.serving()
			l := c.numbered(2, "echo")
			l.served(0)
			first := c.active().node
			lose(c, c.Nodes[first])
			lostAt := time.Now()
			l.served(time.Second)
			t.Logf("FIGURE the bot answers again after %v", time.Since(lostAt).Round(time.Millisecond))
			c.OK(first, "restart")
			l.served(0)
			if c.active().node == first {
				t.Errorf("the bot runs at %s", first)
			}
		})
	}
}
