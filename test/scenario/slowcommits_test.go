//go:build unix

package scenario

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testcluster"
)

// slowCommits is a healthy cluster whose commits are slow, and the commands that it gets.
type slowCommits struct {
	start           func(*testing.T) *cluster
	roundTrip, sync time.Duration
	perSecond       float64
}

func goBotOn(nodes, shards int, args ...string) func(*testing.T) *cluster {
	return func(t *testing.T) *cluster {
		t.Helper()
		c := newCluster(t, testcluster.Options(shards))
		c.Program.Bot = testbot.Tally
		c.Env = append(c.Env, testbot.HasCommands+"=1")
		if nodes == 1 {
			c.Start("joe", append(args, "--bootstrap")...)
			c.WaitReady()
		} else {
			c.Three(args...)
		}
		return c
	}
}

func workerAtTheLeader(t *testing.T) *cluster {
	t.Helper()
	return clusterWithHome(t, replyingBot)
}

// workerAtAFollower needs the most round trips for a command.
func workerAtAFollower(t *testing.T) *cluster {
	t.Helper()
	c := clusterWithWorker(t, replyingBot, nil)
	for _, id := range c.IDs() {
		if id != c.Bot().Worker.Node && id != c.OwnerOf(0) && id != c.Leader() {
			c.OK("joe", "leader", "transfer", "--to", id)
			break
		}
	}
	return c
}

// slowDown puts all nodes apart, and delays their syncs.
func (c *cluster) slowDown(roundTrip, sync time.Duration) {
	c.T.Helper()
	c.Break(c.IDs(), c.IDs(), memnet.Link{Delay: roundTrip / 2})
	for _, id := range c.IDs() {
		c.SlowDisk(id, sync)
	}
}

// sendCommands has users run commands for some time, and returns what has become of them.
func (c *cluster) sendCommands(perSecond float64, d time.Duration) sim.InteractionSummary {
	c.T.Helper()
	begun := time.Now()
	c.Must(c.Sim.RunLoad(c.T.Context(), commandLoad(0, perSecond, d)))
	c.idleFor(3 * time.Second)
	return c.Sim.Ledger().SummarySince(begun).Interactions
}

// commandLoad is a load of commands in one guild, or in all if that is 0.
func commandLoad(guild sim.ID, perSecond float64, d time.Duration) sim.Load {
	command := &sim.Interact{
		Guild: guild, Name: testbot.QuickCommand, Options: []map[string]any{{"name": "n", "type": 4, "value": 0}},
	}
	return sim.Load{Kind: "interaction", Rate: perSecond, Seconds: d.Seconds(), Interact: command}
}

func (s slowCommits) failsNoCommand(t *testing.T) {
	c := s.start(t)
	c.slowDown(s.roundTrip, s.sync)
	got := c.sendCommands(s.perSecond, 15*time.Second)
	t.Logf("FIGURE %d of %d commands in time; first answers: p50 %.0f ms, max %.0f ms",
		got.Acked, got.Sent, got.P50MS, got.MaxMS)
	if got.Sent == 0 || got.Acked < got.Sent {
		t.Errorf("%d of %d commands were answered in time", got.Acked, got.Sent)
	}
}

func TestSlowCommitsFailNoCommand(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for name, s := range map[string]slowCommits{
		"a worker on distant nodes":    {workerAtAFollower, 120 * ms, 0, 30},
		"a Go bot on distant nodes":    {goBotOn(3, 3), 100 * ms, 0, 45},
		"a lone node with a slow disk": {goBotOn(1, 1), 0, 150 * ms, 5},
		"the same with rules 12":       {goBotOn(1, 1, "--hold-rules", "12"), 0, 150 * ms, 5},
	} {
		simtest.Sub(t, name, s.failsNoCommand)
	}
}

// These are the corners of what docs/sizing.md allows. The virtual clock gives the nodes all the CPU that they need.
func TestCornersOfTheRangeFailNoCommand(t *testing.T) {
	if testing.Short() {
		t.Skip("long form")
	}
	t.Parallel()
	const ms = time.Millisecond
	for name, bot := range map[string]struct {
		start func(*testing.T) *cluster
		// The commands a second with slow disks, and with distant nodes too.
		withSlowDisks, withBoth float64
	}{
		"one shard":            {goBotOn(3, 1), 500, 200},
		"three shards":         {goBotOn(3, 3), 500, 500},
		"worker at the leader": {workerAtTheLeader, 50, 50},
		"worker at a follower": {workerAtAFollower, 50, 50},
	} {
		for _, s := range []slowCommits{
			{bot.start, 120 * ms, 0, 500}, {bot.start, 0, 190 * ms, bot.withSlowDisks},
			{bot.start, 120 * ms, 190 * ms, 5}, {bot.start, 120 * ms, 190 * ms, bot.withBoth},
		} {
			simtest.Sub(t, fmt.Sprintf("%s/%v,%v,%v", name, s.roundTrip, s.sync, s.perSecond), s.failsNoCommand)
		}
	}
}

func TestStatusCountsExpiredCommands(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T) *cluster{
		"a Go bot": goBotOn(1, 1), "a worker": workerAtTheLeader,
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			c := start(t)
			c.slowDown(0, 2*time.Second)
			got := c.sendCommands(5, 20*time.Second)
			t.Logf("FIGURE %d of %d have expired: %v", got.Sent-got.Acked, got.Sent, c.Status().Problems)
			c.statusMatches("joe", `is behind, and \d+ commands of bot \w+ expired there in the last minute: `+
				`a commit takes .*s, and a write to the disk of node \w+ 2s`)
			c.slowDown(0, 0)
			c.idleFor(20 * time.Second)
			c.lacks(c.OK("joe", "status"), "is behind")
		})
	}
}

func TestSlowCommitsFireManyTimersEach(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		const commands, timersOfEach, sync = 10, 300, 500 * time.Millisecond
		var fired atomic.Int64
		due := time.Now().Add(30 * time.Second)
		c := newCluster(t, testcluster.FewGuilds(1))
		c.Program.Bot = testbot.Bot{Name: "timers", New: func(*testbot.Process) *botnode.Bot {
			b := botnode.New()
			count := botnode.NewTimer(b, "count", func(*botnode.Context, int) error {
				fired.Add(1)
				return nil
			})
			botnode.Slash(b, "do", "Sets timers", func(i *botnode.Interaction, _ struct{}) error {
				for n := range timersOfEach {
					if err := count.At(i, due, n); err != nil {
						return err
					}
				}
				return i.Announce("done")
			})
			return b
		}}
		c.Start("joe", "--bootstrap")
		c.WaitReady()
		c.answersCommands(commands)
		c.SlowDisk("joe", sync)
		c.idleFor(time.Until(due) + 10*sync)
		if got := fired.Load(); got != commands*timersOfEach {
			t.Errorf("%d of %d timers have fired", got, commands*timersOfEach)
		}
	})
}

// The flood's commands are more than a handler has slots, and each keeps its slot.
func TestFloodingGuildLeavesRoomForAnother(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, sim.Options{Guilds: 2, Shards: 1, GlobalLimit: -1, NoRouteLimits: true})
		flooding, calm := c.Sim.GuildIDs()[0], c.Sim.GuildIDs()[1]
		var calmRuns atomic.Int64
		c.Program.Bot = testbot.Bot{Name: "flooded", New: func(*testbot.Process) *botnode.Bot {
			b := botnode.New()
			botnode.Slash(b, testbot.QuickCommand, "Works", func(i *botnode.Interaction, _ struct{ N int }) error {
				if sim.ID(i.Origin().Guild) == flooding {
					<-i.Done()
					return nil
				}
				calmRuns.Add(1)
				return i.Announce("done")
			})
			return b
		}}
		c.Start("joe", "--bootstrap")
		c.WaitReady()
		c.Must(c.Sim.RunLoad(t.Context(), commandLoad(flooding, 2500, 2*time.Second)))
		c.Must(c.Sim.RunLoad(t.Context(), commandLoad(calm, 5, time.Second)))
		c.idleFor(time.Second)
		if got := calmRuns.Load(); got < 5 {
			t.Errorf("%d of the calm guild's 5 commands have run", got)
		}
	})
}

func TestSurelyExpiredCommandOfAWorkerCostsNoRequest(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		c := workerAtTheLeader(t)
		c.answersCommands(1)
		c.Must(c.Sim.Inject(sim.Fault{Kind: "delay", MS: 5000}))
		c.useCommands(1)
		c.idleFor(15 * time.Second)
		if got := c.Sim.Ledger().Summary().Interactions; got.Acked != 1 || got.Late > 0 {
			t.Errorf("%d commands were answered, and %d requests came too late", got.Acked, got.Late)
		}
	})
}
