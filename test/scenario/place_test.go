//go:build unix

package scenario

import (
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// all is a placement of all of three shards at one node.
func all(id string) map[string]int { return map[string]int{id: 3} }

// TestPreferredNodeDiesAndGetsTheBotBack kills the preferred node, which has the
// whole bot, and starts it again: the bot goes on at the two that come second,
// and back by planned moves once the first is stable.
func TestPreferredNodeDiesAndGetsTheBotBack(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(3))
		c.Trio("--placement", "prefer:joe,mike+robert", "--failback", "--failback-after", "500ms")
		c.WaitPlaced(all("joe"))
		var kills, returns []testcluster.Round
		for range min(few(), 5) { // the damping time doubles with each
			kills = append(kills, c.killed("joe"))
			c.WaitServed()
			if got := testcluster.Placement(c.Status()); got["mike"]+got["robert"] != 3 || got["mike"] == 0 ||
				got["robert"] == 0 {
				t.Errorf("joe is dead, and the shards are placed as %v", got)
			}
			c.CameBy("failover", "joe")
			returns = append(returns, c.While(func() {
				c.Restart("joe")
				c.WaitPlaced(all("joe"))
			}))
			c.CameBy("takeover", "mike", "robert")
		}
		c.Intact()
		c.report("kill -9 of the preferred node, owner of all shards", killMost, kills...)
		c.report("fail-back to the preferred node", moveMost, returns...)
	})
}

// TestPreferredNodeIsBackWithoutFailback leaves the bot where it went.
func TestPreferredNodeIsBackWithoutFailback(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(3))
		c.Trio("--placement", "prefer:joe,mike,robert")
		c.WaitPlaced(all("joe"))
		c.killed("joe")
		c.WaitPlaced(all("mike"))
		c.Restart("joe")
		c.WaitServed()
		c.Load(3*time.Second, func() {}) // longer than what moves shards to even the load
		c.WaitPlaced(all("mike"))
		c.Unharmed()
		c.Emptied()
	})
}

// TestTakeoverStays has an operator take the bot to one node, right after that
// has joined: it goes there in one step and stays, until it is let go or the
// node is gone.
func TestTakeoverStays(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(3))
		c.Start("joe")
		c.Start("mike")
		c.Join("mike", "joe")
		c.WaitReady()
		var moved []testcluster.Round
		moved = append(moved, c.While(func() {
			c.Start("robert")
			c.Join("robert", "joe")
			c.OK("mike", "takeover", "--to", "robert") // nobody has waited for it to be up
		}))
		c.WaitPlaced(all("robert"))
		c.CameBy("takeover", "joe", "mike")
		c.Load(3*time.Second, func() {}) // longer than what moves shards to even the load
		c.WaitPlaced(all("robert"))
		if out := c.OK("joe", "shard", "show", "0"); !strings.Contains(out, "pinned to  robert") {
			t.Errorf("shard show: %s", out)
		}
		for range few() {
			for _, to := range []string{"joe", "mike"} {
				moved = append(moved, c.Load(1500*time.Millisecond, func() { c.OK("mike", "takeover", "--to", to) }))
				if got := testcluster.Placement(c.Status()); got[to] != 3 {
					t.Errorf("%s does not have all shards: %v", to, got)
				}
			}
		}
		c.Load(1500*time.Millisecond, func() {
			c.OK("mike", "takeover", "--release")
			c.WaitReady() // evens them
		})
		c.OK("joe", "shard", "move", "1", "--to", "joe")
		c.OK("joe", "shard", "move", "2", "--to", "joe")
		c.Load(3*time.Second, func() {})
		if c.OwnerOf(1) != "joe" || c.OwnerOf(2) != "joe" {
			t.Errorf("what was moved to joe is at %s and %s", c.OwnerOf(1), c.OwnerOf(2))
		}
		c.killed("joe")
		c.Restart("joe")
		c.WaitReady() // no pin outlives joe's process
		for _, s := range c.Status().Shards {
			if s.Pin != "" {
				t.Errorf("shard %d is pinned to %s", s.ID, s.Pin)
			}
		}
		c.Intact()
		c.report("take-over by an operator", moveMost, moved...)
	})
}

// TestMovesThatAreRefused asks for moves that can't be done.
func TestMovesThatAreRefused(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(3))
		c.Three()
		c.OK("joe", "drain", "robert")
		c.Refused("mike", 1, []string{"robert", "draining", "undrain"}, "takeover", "--to", "robert")
		c.OK("joe", "undrain", "robert")
		c.Kill9("robert")
		wait.For(t, "robert is taken for dead", func() error {
			for _, n := range c.Status().Nodes {
				if n.ID == "robert" {
					return wait.That(n.Status == "dead", "it is %s", n.Status)
				}
			}
			return wait.That(false, "no robert")
		})
		c.Refused("mike", 1, []string{"robert", "not up"}, "takeover", "--to", "robert")
		c.Restart("robert")
		c.WaitReady()
		c.Unharmed()
	})
}

// TestWeightsAndLimits starts nodes that are to have more, fewer and no shards.
func TestWeightsAndLimits(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(4))
		c.Start("joe", "--weight", "3")
		c.Start("mike", "--max-shards", "2")
		c.Start("robert", "--weight", "0")
		c.Join("mike", "joe")
		c.Join("robert", "joe")
		c.WaitPlaced(map[string]int{"joe": 3, "mike": 1})
		c.killed("joe")
		c.WaitPlaced(map[string]int{"mike": 2, "robert": 2})
		c.Restart("joe")
		c.WaitPlaced(map[string]int{"joe": 3, "mike": 1})
		c.Refused("robert", 1, []string{"mike", "room", "--max-shards"}, "takeover", "--to", "mike")
		c.Unharmed()
		c.Emptied()
	})
}

func TestShardIsMoved(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(1))
		c.Three()
		var all []testcluster.Round
		for range max(2, rounds()) { // there and on
			to := c.Other(c.OwnerOf(0))
			all = append(all, c.Load(1500*time.Millisecond, func() { c.Move(0, to) }))
			if got := c.OwnerOf(0); got != to {
				t.Errorf("the shard was moved to %s and is at %s", to, got)
			}
			c.WaitReady()
		}
		c.Intact()
		c.HandledOnce()
		c.report("planned move", moveMost, all...)
	})
}
