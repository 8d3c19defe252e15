//go:build unix

package scenario

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// The longest silences of a shard. An unharmed one is silent for up to 30 ms between two pings, and 30 ms of batching;
// a request takes 50 ms. A kill can also cost the batch that was under way.
const (
	moveMost = 120 * time.Millisecond
	killMost = moveMost + 30*time.Millisecond
)

// kill runs rounds in each of which a victim is killed under load and started again. before, unless it is nil, runs
// right before the kill.
func (c *cluster) kill(what string, most time.Duration, victim func() string, before func(id string)) {
	c.T.Helper()
	c.Three()
	var all []testcluster.Round
	var after []time.Duration
	for range rounds() {
		id := victim()
		c.ShardOf(id) // it has one
		var killed time.Time
		all = append(all, c.Load(3*time.Second, func() {
			if before != nil {
				before(id)
			}
			killed = time.Now()
			c.Kill9(id)
		}))
		after = append(after, c.Measure(killed).Worst)
		c.Restart(id)
		c.WaitReady()
	}
	c.Intact()
	c.report(what, most, all...)
	c.T.Logf("FIGURE %s: from the kill on: %s", what, spread(after))
}

func TestLeaderThatOwnsAShardIsKilled(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(3))
		c.kill("kill -9 of the leader, owner of a shard", killMost, c.Leader, nil)
	})
}

func TestFollowerThatOwnsAShardIsKilled(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(3))
		c.kill("kill -9 of a follower, owner of a shard", killMost, c.Follower, nil)
	})
}

// TestLeaderIsKilledFarFromDiscord is for the machines that aren't next door to it. The bot has one
// shard, so the node that takes over has spoken neither to the gateway nor to the API.
func TestLeaderIsKilledFarFromDiscord(t *testing.T) {
	run(t, func(t *testing.T) {
		o := testcluster.OverHTTP2(testcluster.Options(1))
		o.RoundTrip = 50 * time.Millisecond
		o.Latency = -1
		c := newCluster(t, o)
		what := fmt.Sprintf("kill -9 of the leader, owner of the shard, Discord %v away", o.RoundTrip)
		c.kill(what, killMost+3*o.RoundTrip, func() string {
			c.Lead(c.OwnerOf(0))
			return c.OwnerOf(0)
		}, nil)
	})
}

// TestOwnerIsKilledWhileItsShardResumes cuts a shard's connection and holds
// Discord's frames back, so that the owner dies between its RESUME and RESUMED.
func TestOwnerIsKilledWhileItsShardResumes(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(3))
		const what = "kill -9 of an owner while its shard resumes, Discord holding frames back for 100 ms"
		c.kill(what, killMost+150*time.Millisecond, c.Leader, func(id string) {
			shard, ledger := c.ShardOf(id), c.Sim.Ledger()
			seen := len(ledger.Resumes())
			c.Inject(sim.Fault{Kind: "delay", MS: 100})
			c.Inject(sim.Fault{Kind: "cut", Shard: &shard})
			wait.Until(t, "RESUME", func() bool { return len(ledger.Resumes()) > seen })
			c.Inject(sim.Fault{Kind: "clear"})
		})
	})
}

// TestLeaderIsUnpluggedAndComesBack cuts the leader, owner of a shard, off for six seconds. No peer sees its
// connections end, so only timeouts tell.
func TestLeaderIsUnpluggedAndComesBack(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(3))
		c.Three()
		r := c.While(func() {
			defer c.silence(c.Leader())()
			time.Sleep(6 * time.Second)
		})
		c.WaitReady()
		c.Intact()
		c.report("a leader that is silent for 6 s", 1200*time.Millisecond, r)
	})
}

// silence unplugs a node, or pauses it if it is a real process on loopback. It returns a function that ends that.
func (c *cluster) silence(id string) (end func()) {
	if !*processesFlag {
		return c.Unplug(id)
	}
	c.Signal(id, syscall.SIGSTOP)
	return func() { c.Signal(id, syscall.SIGCONT) }
}

// TestLinkBetweenTwoSitesFails has the link to a site of two nodes, with the leader, become slow and then lose one
// direction.
func TestLinkBetweenTwoSitesFails(t *testing.T) {
	run(t, func(t *testing.T) {
		if *processesFlag {
			t.Skip("processes on loopback have no links that fail")
		}
		c := newCluster(t, testcluster.Options(5))
		large, small := []string{"a1", "a2", "a3"}, []string{"b1", "b2"}
		c.StartAll(append(large, small...))
		for _, id := range c.IDs()[1:] {
			c.Join(id, "a1")
		}
		c.WaitReady()
		c.Lead("b1")
		r := c.While(func() {
			slow := memnet.Link{Delay: 40 * time.Millisecond, Jitter: 10 * time.Millisecond}
			defer c.Break(large, small, slow)()
			defer c.Break(small, large, slow)()
			time.Sleep(2 * time.Second)
			defer c.Break(large, small, memnet.Link{Cut: true})()
			time.Sleep(4 * time.Second)
		})
		c.WaitReady()
		c.Intact()
		c.report("a one-way cut between two sites", 3*time.Second, r)
	})
}
