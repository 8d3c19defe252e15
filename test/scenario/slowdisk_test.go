//go:build unix

package scenario

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

var slowSyncs = []time.Duration{250 * time.Millisecond, 500 * time.Millisecond}

// runCommands has users run ten commands a second, and returns those that Discord hasn't had acknowledged in time.
func (c *cluster) runCommands(n int) (late []int) {
	c.T.Helper()
	guilds := c.Sim.GuildIDs()
	for i := range n {
		_, err := c.Sim.Interact(sim.Interact{
			Guild: guilds[i%len(guilds)], Name: testbot.QuickCommand,
			Options: []map[string]any{{"name": "n", "type": 4, "value": i}},
		})
		c.Must(err)
		c.idleFor(time.Second / 10)
	}
	c.idleFor(3 * time.Second)
	var slowest time.Duration
	all := c.Sim.Ledger().Interactions()
	for i, x := range all[len(all)-n:] {
		if x.Acked {
			slowest = max(slowest, x.Answered.Sub(x.At))
		} else {
			late = append(late, i)
		}
	}
	c.T.Logf("FIGURE %d of %d commands are late; the slowest other one took %v: %v", len(late), n, slowest, late)
	return late
}

// staysInTime asserts that 95 of 100 commands are acknowledged in time, after those of the given number of seconds.
func (c *cluster) staysInTime(afterSeconds int) {
	c.T.Helper()
	first := 10 * afterSeconds
	late := slices.DeleteFunc(c.runCommands(first+100), func(i int) bool { return i < first })
	if len(late) > 5 {
		c.T.Errorf("%d of 100 commands weren't acknowledged in time", len(late))
	}
}

// keepsItsProcess returns a function that asserts that the worker has had no other process since.
func (c *cluster) keepsItsProcess() (check func()) {
	active := func() string {
		copies := c.Bot().Worker.Copies
		if i := slices.IndexFunc(copies, func(c api.WorkerCopy) bool { return c.State == "active" }); i >= 0 {
			return copies[i].ID
		}
		return ""
	}
	before := active()
	return func() {
		c.T.Helper()
		if after := active(); after != before {
			c.T.Errorf("the worker's process was %q, and is %q", before, after)
		}
	}
}

func clusterWithCommands(t *testing.T) *cluster {
	t.Helper()
	c := newCluster(t, testcluster.Options(3))
	c.Program.Bot = testbot.Tally
	c.Env = append(c.Env, testbot.HasCommands+"=1")
	c.Three()
	return c
}

func TestGoBotLeavesASlowDisk(t *testing.T) {
	t.Parallel()
	for _, delay := range slowSyncs {
		simtest.Sub(t, delay.String(), func(t *testing.T) {
			c := clusterWithCommands(t)
			slow := c.Leader()
			term := c.Status().Term
			heal := c.SlowDisk(slow, delay)
			c.staysInTime(5)
			c.statusMatches(c.Other(slow), "the disk of node "+slow+" is slow: a write takes "+delay.String())
			c.lacks(c.OK(slow, "status"), "network")
			c.idleFor(time.Minute)
			if st := c.Status(); st.Term != term+1 || testcluster.Placement(st)[slow] > 0 {
				t.Errorf("after %d elections:\n%s", st.Term-term, c.OK(slow, "status"))
			}
			heal() // nobody uses the bot any more
			c.statusMatches(slow, "the disk of node "+slow+" was slow")
			c.idleFor(30 * time.Second)
			c.WaitReady()
			c.lacks(c.OK(slow, "status"), "disk")
			c.OneSessionEach()
			c.SameDigests()
		})
	}
}

func TestWorkerKeepsItsProcessOnASlowDisk(t *testing.T) {
	t.Parallel()
	for _, delay := range slowSyncs {
		simtest.Sub(t, delay.String(), func(t *testing.T) {
			c := clusterWithHome(t, replyingBot)
			keptItsProcess := c.keepsItsProcess()
			heal := c.SlowDisk("robert", delay)
			c.staysInTime(5)
			c.staysInTime(0)
			if c.Leader() == "robert" || c.OwnerOf(0) == "robert" {
				t.Errorf("robert has more than the worker:\n%s", c.OK("joe", "status"))
			}
			c.nothingMovesFor(3 * time.Minute)
			heal()
			c.idleFor(time.Minute + 30*time.Second)
			c.awaitPlaces("robert", "robert", "robert")
			keptItsProcess()
			c.OneSessionEach()
		})
	}
}

// The home's new process knows nothing of its disk, and nobody uses the bot.
func TestWorkerDoesNotReturnToASlowDisk(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		c := clusterWithHome(t, replyingBot)
		c.Kill9("robert")
		c.awaitPlaces("joe", "joe", "joe")
		heal := c.SlowDisk("robert", 250*time.Millisecond)
		c.Restart("robert")
		c.nothingMovesFor(time.Minute)
		c.statusMatches("joe", "it can't return for now: the disk of robert is slow")
		c.Kill9("robert")
		c.Restart("robert")
		c.nothingMovesFor(time.Minute)
		heal()
		c.idleFor(30 * time.Second)
		c.awaitPlaces("robert", "robert", "robert")
	})
}

func TestNothingMovesIfNoDiskWouldDoBetter(t *testing.T) {
	t.Parallel()
	for name, slow := range map[string][]string{
		"all":                       {"joe", "mike", "robert"},
		"the leader and a follower": {"joe", "robert"},
		"both followers":            {"joe", "mike"},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			c := clusterWithHome(t, replyingBot)
			defer c.keepsItsProcess()()
			term, epoch := c.Status().Term, c.Shard(0).Epoch
			var heals []func()
			for _, id := range slow {
				heals = append(heals, c.SlowDisk(id, 500*time.Millisecond))
			}
			c.runCommands(100)
			c.statusMatches("mike", "the disk of node joe is slow")
			c.idleFor(time.Minute)
			for _, heal := range heals {
				heal()
			}
			c.idleFor(time.Minute)
			if c.Status().Term != term || c.Shard(0).Epoch != epoch {
				t.Errorf("%d elections and %d moves", c.Status().Term-term, c.Shard(0).Epoch-epoch)
			}
		})
	}
}

func TestHiccupOfTheLeadersDiskMovesNothing(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		c := clusterWithHome(t, replyingBot)
		defer c.keepsItsProcess()()
		term, epoch := c.Status().Term, c.Shard(0).Epoch
		for _, delay := range []time.Duration{500 * time.Millisecond, 2 * time.Second, 4 * time.Second} {
			time.AfterFunc(time.Second, c.SlowDisk("robert", delay))
			c.runCommands(60)
		}
		c.idleFor(time.Minute)
		if c.Status().Term != term || c.Shard(0).Epoch != epoch {
			t.Errorf("%d elections and %d moves", c.Status().Term-term, c.Shard(0).Epoch-epoch)
		}
		c.lacks(c.OK("joe", "status"), "disk")
	})
}

func TestNodeThatIsNeededWaitsForItsDisk(t *testing.T) {
	t.Parallel()
	alone := func(c *cluster) {
		c.OK("joe", "leave")
		c.OK("mike", "leave")
	}
	for name, tt := range map[string]struct {
		prepare func(*cluster)
		hang    []string
	}{
		"the only node":              {alone, []string{"robert"}},
		"the leader of two":          {func(c *cluster) { c.OK("mike", "leave") }, []string{"robert"}},
		"the follower of two":        {func(c *cluster) { c.OK("mike", "leave") }, []string{"joe"}},
		"the leader, one is down":    {func(c *cluster) { c.Kill9("mike") }, []string{"robert"}},
		"the follower, one is down":  {func(c *cluster) { c.Kill9("mike") }, []string{"joe"}},
		"three nodes on one storage": {func(*cluster) {}, []string{"joe", "mike", "robert"}},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			c := clusterWithHome(t, replyingBot)
			defer c.keepsItsProcess()()
			tt.prepare(c)
			c.idleFor(5 * time.Second)
			alive, term := c.Alive(), c.Status().Term
			for _, delay := range []time.Duration{9 * time.Second, time.Minute} {
				for _, id := range tt.hang {
					time.AfterFunc(time.Second, c.SlowDisk(id, delay))
				}
				c.useCommands(12)
				c.statusMatches("robert", "the disk of node "+tt.hang[0]+" is slow")
				c.idleFor(delay + 15*time.Second)
				c.answersCommands(2)
			}
			if !slices.Equal(alive, c.Alive()) || c.Status().Term != term {
				t.Errorf("of %v, %v are left, after %d elections", alive, c.Alive(), c.Status().Term-term)
			}
			c.OneSessionEach()
		})
	}
}

func TestNodeThatIsNotNeededEndsIfItsDiskHangs(t *testing.T) {
	t.Parallel()
	for _, id := range []string{"robert", "joe"} {
		simtest.Sub(t, id, func(t *testing.T) {
			c := clusterWithHome(t, replyingBot)
			time.AfterFunc(time.Second, c.SlowDisk(id, 9*time.Second))
			c.useCommands(13)
			c.Wants("a disk that hangs", c.WaitExit(id), 1, c.Nodes[id].Proc.Log(), "disk write timed out")
			c.idleFor(10 * time.Second)
			c.answersCommands(2)
		})
	}
}

// The election needs the vote of the node with the slow disk, which takes it four syncs.
func TestLeaderIsReplacedWithTheVoteOfASlowDisk(t *testing.T) {
	t.Parallel()
	for _, delay := range slices.Concat(slowSyncs, []time.Duration{time.Second}) {
		simtest.Sub(t, delay.String(), func(t *testing.T) {
			c := clusterWithCommands(t)
			leader := c.Leader()
			slow := c.Other(leader)
			c.SlowDisk(slow, delay)
			c.runCommands(50)
			before := c.Status().Term
			c.Kill9(leader)
			killed := time.Now()
			c.WaitAll("another leader", func(st api.Status) error {
				return wait.That(st.Leader != nil && st.Leader.ID != leader && !st.Stale, "%v", st.Problems)
			})
			t.Logf("FIGURE %s leads after %v; the disk of %s is slow", c.Leader(), time.Since(killed), slow)
			c.AtMost("the election", time.Since(killed), 12*delay)
			c.idleFor(time.Minute)
			if now := c.Status().Term; now != before+1 {
				t.Errorf("%d elections", now-before)
			}
		})
	}
}

// Under load, the node with the slow disk is in the middle of a write when its leader dies.
func TestBotIsSoonBackWithTheVoteOfASlowDisk(t *testing.T) {
	t.Parallel()
	for i := range 2 {
		simtest.Sub(t, fmt.Sprint("follower ", i), func(t *testing.T) {
			c := clusterWithCommands(t)
			leader := c.Leader()
			followers := slices.DeleteFunc(c.IDs(), func(id string) bool { return id == leader })
			c.SlowDisk(followers[i], 500*time.Millisecond)
			load := c.Sim.StartLoad(commandLoad(0, 10, time.Minute))
			c.idleFor(10 * time.Second)
			term := c.Status().Term
			c.Kill9(leader)
			killed := time.Now()
			c.idleFor(20 * time.Second)
			c.Must(load.Stop())
			silence := 20 * time.Second
			for _, x := range c.Sim.Ledger().Interactions() {
				if x.Acked && x.At.After(killed) {
					silence = min(silence, x.Answered.Sub(killed))
				}
			}
			elections := c.Status().Term - term
			t.Logf("FIGURE %d elections, and the first command is answered after %v", elections, silence)
			if elections != 1 {
				t.Errorf("%d elections", elections)
			}
			c.AtMost("the silence", silence, 5*time.Second)
		})
	}
}
