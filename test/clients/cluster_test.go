//go:build clients

package clients

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// upstream is the number of the bot's shards at Discord: one for each node.
const upstream = 3

// cluster is a simulated Discord, three nodes in front of it, and a client key.
type cluster struct {
	*testcluster.Cluster
	// public is the one address of all nodes; nil where each has its own.
	public *balancer
	key    string
}

// trio starts three nodes, which know of a public address or not, joins them,
// and makes a client key as an operator does.
func trio(t *testing.T, public bool) *cluster {
	t.Helper()
	c := &cluster{Cluster: testcluster.New(t, testcluster.Real{}, sim.Options{
		Guilds: 12, Channels: 3, Shards: upstream, MaxConcurrency: upstream, ReplayBuffer: 5000,
		GlobalLimit: -1, NoRouteLimits: true, CommandLimit: -1, AckWindow: wait.Patience,
	})}
	c.Proxies = true
	args := []string{"--intents", "default,message_content"}
	if public {
		c.public = newBalancer(t)
		args = append(args, "--proxy-public-url", "ws://"+c.public.addr())
	}
	for _, id := range []string{"joe", "mike", "robert"} {
		c.Launch(c.New(id, args...))
		c.WaitServing(id)
		if public {
			c.public.add(c.Nodes[id].Proxy)
		}
	}
	c.Join("mike", "joe")
	c.Join("robert", "joe")
	c.WaitReady()
	c.key = strings.TrimSpace(c.OK("joe", "client-key", "create", "crew"))
	return c
}

// kill is kill -9; the node comes back a second later, as under a supervisor.
func (c *cluster) kill(id string) {
	c.T.Helper()
	c.Kill9(id)
	<-time.After(time.Second)
	c.Restart(id)
}

// front is the node that new connections of clients go to.
func (c *cluster) front() string {
	ids, addr := c.IDs(), c.public.current()
	return ids[slices.IndexFunc(ids, func(id string) bool { return c.Nodes[id].Proxy == addr })]
}

// leadBehind has another node than the front lead, and returns it.
func (c *cluster) leadBehind() string {
	c.T.Helper()
	if c.Leader() == c.front() {
		c.Lead(c.Other(c.front()))
	}
	return c.Leader()
}
