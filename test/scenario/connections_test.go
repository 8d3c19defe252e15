//go:build unix

package scenario

import (
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
)

func TestOwnerIsKilledOverHTTP2(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.OverHTTP2(testcluster.Options(3)))
		c.Three()
		round := c.While(func() { c.Kill9(c.OwnerOf(0)) })
		c.Intact()
		c.AtMost("the silence", round.Worst, time.Second)
	})
}

func TestConnectionsBetweenNodesAreDropped(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(3))
		c.Three()
		for _, id := range c.IDs() {
			round := c.While(func() {
				c.DropPeerConnections(id)
				time.Sleep(3 * time.Second)
			})
			c.WaitReady()
			c.AtMost("the silence", round.Worst, 3*time.Second)
		}
		c.Intact()
	})
}

func TestConnectionsToDiscordAreDropped(t *testing.T) {
	for protocol, o := range map[string]sim.Options{
		"HTTP1": testcluster.Options(1),
		"HTTP2": testcluster.OverHTTP2(testcluster.Options(1)),
	} {
		t.Run(protocol, func(t *testing.T) {
			run(t, func(t *testing.T) {
				c := newCluster(t, o)
				c.PingRate = 30
				c.Start("joe", "--bootstrap")
				c.WaitServed()
				round := c.While(func() { c.DropDiscordConnections("joe") })
				c.Intact()
				c.AtMost("the slowest answer", round.Slowest, 8*time.Second)
			})
		})
	}
}
