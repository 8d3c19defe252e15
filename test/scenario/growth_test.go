//go:build unix

package scenario

import (
	"strconv"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/goal"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestBotGetsMoreShards: two shards become four, and then eight, sixteen in the long form, while
// the leader and another owner are killed. Discord tells the sessions what happens up to 3 s
// apart. Each ping is answered once, and the caches are as Discord's truth.
func TestBotGetsMoreShards(t *testing.T) {
	t.Parallel()
	for n := range few() {
		t.Run(strconv.Itoa(n+1), func(t *testing.T) {
			run(t, func(t *testing.T) { growUnderLoad(t, int64(n+1)) })
		})
	}
}

func growUnderLoad(t *testing.T, seed int64) {
	most := 8
	if long() {
		most = 16
	}
	o := testcluster.Options(2)
	o.Seed, o.SessionLag, o.ReplayBuffer, o.MaxConcurrency = seed, 3*time.Second, -1, 16
	c := newCluster(t, o)
	c.Three("--intents", "all")
	changes := c.Sim.StartLoad(sim.Load{Kind: "mixed", Rate: 50})
	var took [2]time.Duration
	peaceful := c.While(func() { took[0] = c.grow(4) })
	if peaceful.Repeats > 0 {
		t.Errorf("%d pings were handled twice, though nobody died", peaceful.Repeats)
	}
	c.While(func() { took[1] = c.grow(most, c.Leader, c.Follower) })
	c.Must(changes.Stop())
	c.wholeWith(most)
	s := c.Sim.Ledger().Summary()
	t.Logf("FIGURE growth: %d pings, %d lost, %d doubled; 2 to 4 shards in %v, 4 to %d in %v with two kills; %d "+
		"IDENTIFYs",
		s.Sent, len(s.Unanswered), len(s.Duplicated), took[0].Round(time.Second), most, took[1].Round(time.Second),
		s.Identifies)
}

// grow gives the bot more shards. Each victim is killed when another shard has its guilds, and
// started again.
func (c *cluster) grow(to int, victims ...func() string) time.Duration {
	c.T.Helper()
	begun := time.Now()
	c.OK(c.Leader(), "reshard", "--to", strconv.Itoa(to), "--detach")
	for _, victim := range victims {
		grown := c.Bot().Grown
		wait.For(c.T, "another shard has its guilds", func() error {
			b := c.Bot()
			return wait.That(b.Grown > grown || b.Layout == to, "%d of %d", b.Grown, to)
		})
		id := victim()
		c.Kill9(id)
		c.Restart(id)
	}
	wait.Within(c.T, "the new number of shards", 4*time.Minute, func() error {
		b := c.Bot()
		return wait.That(b.Layout == to, "%d of %d", b.Grown, to)
	})
	return time.Since(begun)
}

// TestGuildsAreServedWhileABotGrows compares the slowest answer around the moments at which a new
// shard takes over its guilds with that of all other moments of the same run. Discord tells all
// sessions at once, or the difference between the two would be in it.
func TestGuildsAreServedWhileABotGrows(t *testing.T) {
	run(t, func(t *testing.T) {
		o := testcluster.Options(2)
		o.ReplayBuffer, o.MaxConcurrency = -1, 16
		c := newCluster(t, o)
		c.Three("--intents", "all")
		changes := c.Sim.StartLoad(sim.Load{Kind: "mixed", Rate: 50})
		begun := time.Now()
		c.While(func() { c.grow(4) })
		c.Must(changes.Stop())
		around, others := c.slowestAnswers(begun)
		c.wholeWith(4)
		t.Logf("FIGURE growth: the slowest answer in a window of %v: %s in the %d in which a shard has taken over "+
			"its guilds; %s in the %d others",
			window, spread(around), len(around), spread(others), len(others))
		c.AtMost("the answer to a guild that changes shards",
			goal.Median(around), goal.Median(others)+100*time.Millisecond)
	})
}

// window is the length of time of which the slowest answer is looked at.
const window = 500 * time.Millisecond

// slowestAnswers returns the slowest answer of each window since a time: of those in which a session
// was resumed, as by each shard that takes over its guilds, and of the others.
func (c *cluster) slowestAnswers(begun time.Time) (near, far []time.Duration) {
	slowest, taken := map[int64]time.Duration{}, map[int64]bool{}
	of := func(at time.Time) int64 { return int64(at.Sub(begun) / window) }
	for _, p := range c.Sim.Ledger().Pings() {
		if p.At.After(begun) {
			slowest[of(p.At)] = max(slowest[of(p.At)], p.Answered.Sub(p.At))
		}
	}
	for _, r := range c.Sim.Ledger().Resumes() {
		taken[of(r.At)], taken[of(r.At.Add(-window/5))] = true, true // what was said just before waits, too
	}
	for at, d := range slowest {
		if taken[at] {
			near = append(near, d)
		} else {
			far = append(far, d)
		}
	}
	return near, far
}

// TestBotGrowsByItself: a bot gains a hundred guilds a minute and passes what Discord allows one
// shard. It gets another shard in time, and answers all along.
func TestBotGrowsByItself(t *testing.T) {
	run(t, func(t *testing.T) {
		if testing.Short() {
			t.Skip("long form: seven minutes of pings in 2,000 guilds; package shard has a short form")
		}
		o := testcluster.Options(1)
		o.Guilds, o.Members, o.Channels, o.ReplayBuffer = 1950, 2, 1, -1
		c := newCluster(t, o)
		c.Three()
		with := map[int]int{} // the number of guilds with which the bot got so many shards
		r := c.While(func() {
			every := time.NewTicker(time.Minute / 100)
			defer every.Stop()
			for guilds := o.Guilds; guilds < 2650; guilds++ {
				<-every.C
				c.Sim.AddGuild(2)
				if guilds%10 == 0 {
					if layout := c.Bot().Layout; with[layout] == 0 {
						with[layout] = guilds
					}
				}
			}
		})
		c.wholeWith(2)
		if b := c.Bot(); b.Layout != 2 || b.Fullest > 1500 {
			t.Errorf("%d shards, the fullest with %d guilds", b.Layout, b.Fullest)
		}
		s := c.Sim.Ledger().Summary()
		t.Logf("FIGURE growth by itself: two shards with %d guilds; %d pings, %d lost, %d doubled, the slowest "+
			"answered after %v; %d IDENTIFYs",
			with[2], s.Sent, len(s.Unanswered), len(s.Duplicated), r.Slowest, s.Identifies)
	})
}
