//go:build unix

package scenario

import (
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/testcluster"
)

// TestTheStartWaitsForNodes has the bot start only once three nodes are there,
// when the cluster is new and after all of its processes have ended, but not
// when a part of them has.
func TestTheStartWaitsForNodes(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(3))
		args := []string{"--sync-nodes", "joe,mike,robert", "--sync-timeout", "60s"}
		c.Start("joe", append(args, "--bootstrap")...)
		c.WaitsFor("joe", "mike", "robert")
		c.Start("mike", args...)
		c.Join("mike", "joe")
		c.WaitsFor("mike", "robert")
		if s := c.Summary(); s.Identifies > 0 {
			t.Fatalf("%d IDENTIFYs before all nodes are there", s.Identifies)
		}
		c.Start("robert", args...)
		c.Join("robert", "joe")
		c.WaitReady()
		for range 2 { // the second time one of two has only just started
			id := c.Leader()
			c.killed(id)
			if len(testcluster.Placement(c.Status())) != 2 {
				t.Errorf("%s is dead: %v", id, testcluster.Placement(c.Status()))
			}
			c.Restart(id)
			c.WaitReady()
		}
		for _, id := range c.Alive() {
			c.Kill9(id)
		}
		c.Restart("joe")
		c.Restart("mike")
		c.WaitsFor("joe", "robert")
		c.WaitsFor("mike", "robert")
		c.Restart("robert")
		c.WaitReady()
		c.Load(time.Second, func() {})
		c.Unharmed()
		c.SameDigests()
	})
}

// TestTheStartWaitsNoLongerThanItMay starts without a node that doesn't come.
func TestTheStartWaitsNoLongerThanItMay(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(1))
		begun := time.Now()
		c.Start("joe", "--bootstrap", "--sync-nodes", "mike", "--sync-timeout", "3s")
		c.WaitsFor("joe", "mike")
		c.WaitServed()
		if took := time.Since(begun); took < 3*time.Second || took > 4*time.Second {
			t.Errorf("the bot has started after %v", took)
		}
		c.Load(time.Second, func() {})
		c.Unharmed()
	})
}

// TestShardCountIsObeyed has a bot run three shards where Discord recommends two.
func TestShardCountIsObeyed(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(2))
		c.Start("joe", "--bootstrap", "--shards", "3")
		c.WaitServed()
		live := c.Sim.LiveSessions()
		for _, s := range live {
			if s.Shard[1] != 3 {
				t.Errorf("a session is of shard %d of %d", s.Shard[0], s.Shard[1])
			}
		}
		if shards := c.Status().Shards; len(live) != 3 || len(shards) != 3 || shards[2].Total != 3 {
			t.Errorf("%d sessions, shards %+v", len(live), shards)
		}
	})
}
