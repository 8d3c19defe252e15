//go:build unix

package scenario

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// roll ends every node with SIGTERM and starts it again, as a version of its bot,
// one after the other, under load.
func (c *cluster) roll(version string) testcluster.Round {
	c.T.Helper()
	return c.While(func() {
		for _, id := range []string{"joe", "mike", "robert"} {
			c.Term(id)
			c.Nodes[id].Env = []string{"TESTBOT_VERSION=" + version}
			c.Restart(id)
			c.WaitReady()
		}
	})
}

// TestRollingRestart restarts all three nodes, as for an upgrade.
func TestRollingRestart(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(3))
		c.Three()
		var all []testcluster.Round
		for range few() {
			all = append(all, c.roll(""))
		}
		c.Intact()
		c.HandledOnce()
		c.report("rolling restart of three nodes", moveMost, all...)
	})
}

// TestPlannedStopIsNoDeath: SIGTERM, also of the leader, leaves no warning. A kill of the node's next process does.
func TestPlannedStopIsNoDeath(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(3))
		c.Three()
		began := time.Now().UnixMilli()
		timelineHas := func(stops, deaths, warnings int) {
			wait.For(t, "the timeline", func() error {
				overview, err := c.Client("mike").Overview(t.Context())
				n := make(map[string]int)
				for _, h := range overview.Timeline {
					if h.AtMS >= began {
						n[h.Kind]++
					}
				}
				ok := n[api.HappenedStop] == stops && n[api.HappenedDeath] == deaths &&
					n[api.HappenedWarning] == warnings
				return wait.That(ok, "%+v, %v", overview.Timeline, err)
			})
		}
		for _, leader := range []string{"joe", "mike"} {
			c.Lead(leader)
			c.Term("joe")
			wait.Until(t, "the status says so", func() bool {
				return c.Problem("mike", "node_down").Message == "node joe is stopped"
			})
			time.Sleep(15 * time.Second) // the node stays away for longer than gossip takes to notice
			c.Restart("joe")
			c.WaitReady()
		}
		timelineHas(2, 0, 0)
		for _, id := range []string{"mike", "robert"} {
			for line := range strings.Lines(c.Nodes[id].Proc.Log()) {
				if strings.Contains(line, `"level":"warn"`) || strings.Contains(line, `"level":"error"`) {
					t.Errorf("%s has logged %s", id, line)
				}
			}
		}
		c.Kill9("joe")
		timelineHas(2, 1, 1)
	})
}

// TestNewVersionIsRolledOut replaces an author's program by another version of
// it, node by node, and that by the first again.
func TestNewVersionIsRolledOut(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(3))
		c.Program.Bot, c.Env = testbot.Talk, []string{"TESTBOT_VERSION=1"}
		c.Three()
		var all []testcluster.Round
		for i := range few() {
			version := strconv.Itoa(2 - i%2)
			all = append(all, c.roll(version))
			for shard := range 3 {
				c.Answered(c.Say(shard, "!version"), "version "+version)
				if version == "2" {
					c.Answered(c.Say(shard, "!hello"), "hello from 2") // by a handler that is new
				}
			}
		}
		c.Intact()
		c.countedByGuild()
		c.HandledOnce()
		c.report("a new version rolled out node by node", moveMost, all...)
	})
}

// countedByGuild asserts that the guilds' replicated counters have counted every
// ping once, whatever version of the program has.
func (c *cluster) countedByGuild() {
	c.T.Helper()
	items, err := c.Client("joe").KVList(c.T.Context(), "pings/")
	c.Must(err)
	sum := 0
	for _, it := range items {
		n, err := strconv.Atoi(string(it.Value))
		c.Must(err)
		sum += n
	}
	if sent := c.Summary().Sent; sum != sent || len(items) != len(c.Sim.GuildIDs()) {
		c.T.Errorf("%d pings are counted in %d guilds, %d were sent", sum, len(items), sent)
	}
}

// TestLeaderIsTerminatedAndComesBack ends the leader, owner of a shard, with
// SIGTERM under load: its shard and its leadership are handed over first.
func TestLeaderIsTerminatedAndComesBack(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(3))
		c.Three()
		var all []testcluster.Round
		for range min(rounds(), 10) {
			leader := c.Leader()
			term := c.Status().Term
			all = append(all, c.Load(3*time.Second, func() {
				c.Term(leader)
			}))
			if now := c.Leader(); now == leader {
				t.Errorf("%s leads still", now)
			}
			if now := c.Status().Term; now != term+1 {
				t.Errorf("leadership was not handed over but lost: term %d after %d", now, term)
			}
			for _, n := range c.Status().Nodes {
				if n.ID == leader && !n.Voter {
					t.Errorf("%s is no member any more", leader)
				}
			}
			c.Restart(leader)
			c.WaitReady()
		}
		c.Intact()
		c.HandledOnce()
		c.report("SIGTERM of the leader, owner of a shard", moveMost, all...)
	})
}

// TestDrainAndLeave empties a node, fills it again, and takes it out of the
// cluster for good; the place that it leaves can be taken again.
func TestDrainAndLeave(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.Options(3))
		c.Three()
		shards := func(id string) int { return testcluster.Placement(c.Status())[id] }
		c.Load(1500*time.Millisecond, func() {
			c.OK("joe", "drain", "robert")
			wait.Until(t, "robert is empty", func() bool { return shards("robert") == 0 })
		})
		c.Load(1500*time.Millisecond, func() {
			c.OK("mike", "undrain", "robert")
			wait.Until(t, "robert has a shard again", func() bool { return shards("robert") == 1 })
		})
		c.WaitReady()
		c.Load(1500*time.Millisecond, func() {
			c.OK("robert", "leave")
			if code := c.WaitExit("robert"); code != 0 {
				t.Errorf("leave: exit code %d", code)
			}
		})
		if nodes := c.Status().Nodes; len(nodes) != 2 {
			t.Errorf("%d nodes after one has left: %+v", len(nodes), nodes)
		}
		c.Restart("robert")
		c.Join("robert", "mike")
		c.WaitReady()
		c.Load(time.Second, func() {})
		c.Intact()
		c.HandledOnce()
	})
}
