//go:build unix

package integration

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

// TestBotGetsMoreShards: two shards become four, and then eight, sixteen in the long form, while
// the leader and another owner are killed. Discord tells the sessions what happens up to 3 s
// apart. Each ping is answered once, and the caches are as Discord's truth. It needs a quiet machine:
// a node that waits a second for the CPU loses its shards, and its handlers rightly run again.
func TestBotGetsMoreShards(t *testing.T) {
	for n := range few(t) {
		t.Run(strconv.Itoa(n+1), func(t *testing.T) { growUnderLoad(t, int64(n+1)) })
	}
}

func growUnderLoad(t *testing.T, seed int64) {
	most := 8
	if long() {
		most = 16
	}
	o := simOptions(2)
	o.Seed, o.SessionLag, o.ReplayBuffer, o.MaxConcurrency = seed, 3*time.Second, -1, 16
	c := newCluster(t, o)
	c.Three("--intents", "all")
	changes := c.sim.StartLoad(sim.Load{Kind: "mixed", Rate: 50})
	var took [2]time.Duration
	peaceful := c.While(func() { took[0] = c.grow(4) })
	if peaceful.repeats > 0 && peaceful.stall < busy { // else a node may have been taken for dead
		t.Errorf("%d pings were handled twice, though nobody died", peaceful.repeats)
	}
	c.While(func() { took[1] = c.grow(most, c.Leader, c.follower) })
	if err := changes.Stop(); err != nil {
		t.Fatal(err)
	}
	c.wholeWith(most)
	s := c.sim.Ledger().Summary()
	t.Logf("FIGURE growth: %d pings, %d lost, %d doubled; 2 to 4 shards in %v, 4 to %d in %v with two kills; %d IDENTIFYs",
		s.Sent, len(s.Unanswered), len(s.Duplicated), took[0].Round(time.Second), most, took[1].Round(time.Second), s.Identifies)
}

// grow gives the bot more shards. Each victim is killed when another shard has its guilds, and
// started again.
func (c *cluster) grow(to int, victims ...func() string) time.Duration {
	c.t.Helper()
	begun := time.Now()
	c.OK(c.Leader(), "reshard", "--to", strconv.Itoa(to), "--detach")
	for _, victim := range victims {
		grown := c.bot().Grown
		c.poll("another shard has its guilds", time.Minute, func() error {
			b := c.bot()
			return yes(b.Grown > grown || b.Layout == to, "%d of %d", b.Grown, to)
		})
		id := victim()
		c.Kill9(id)
		c.Restart(id)
		c.WaitServing(id)
	}
	c.poll("the new number of shards", 4*time.Minute, func() error {
		b := c.bot()
		return yes(b.Layout == to, "%d of %d", b.Grown, to)
	})
	return time.Since(begun)
}

// TestGuildsAreServedWhileABotGrows compares the slowest answer around the moments at which a new
// shard takes over its guilds with that of all other moments of the same run. Discord tells all
// sessions at once, or the difference between the two would be in it.
func TestGuildsAreServedWhileABotGrows(t *testing.T) {
	var around, others []time.Duration
	for n := range few(t) {
		t.Run(strconv.Itoa(n+1), func(t *testing.T) {
			o := simOptions(2)
			o.ReplayBuffer, o.MaxConcurrency = -1, 16
			c := newCluster(t, o)
			c.Three("--intents", "all")
			changes := c.sim.StartLoad(sim.Load{Kind: "mixed", Rate: 50})
			begun := time.Now()
			c.While(func() { c.grow(4) })
			if err := changes.Stop(); err != nil {
				t.Fatal(err)
			}
			near, far := c.slowestAnswers(begun)
			around, others = append(around, near...), append(others, far...)
			c.wholeWith(4)
		})
	}
	t.Logf("FIGURE growth: the slowest answer in a window of %v: %s in the %d in which a shard has taken over its guilds; %s in the %d others",
		window, spread(around), len(around), spread(others), len(others))
	if near, far := median(around), median(others); near > far+busy {
		t.Errorf("a guild waits %v for its answer when it changes shards, and %v else", near, far)
	}
}

// window is the length of time of which the slowest answer is looked at.
const window = 500 * time.Millisecond

// slowestAnswers returns the slowest answer of each window since a time: of those in which a session
// was resumed, as by each shard that takes over its guilds, and of the others.
func (c *cluster) slowestAnswers(begun time.Time) (near, far []time.Duration) {
	slowest, taken := map[int64]time.Duration{}, map[int64]bool{}
	of := func(at time.Time) int64 { return int64(at.Sub(begun) / window) }
	for _, p := range c.sim.Ledger().Pings() {
		if p.At.After(begun) {
			slowest[of(p.At)] = max(slowest[of(p.At)], p.Answered.Sub(p.At))
		}
	}
	for _, r := range c.sim.Ledger().Resumes() {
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

func median(d []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(d))[len(d)/2]
}

// TestBotGrowsByItself: a bot gains a hundred guilds a minute and passes what Discord allows one
// shard. It gets another shard in time, and answers all along. It takes eight minutes, so it is
// of the long form.
func TestBotGrowsByItself(t *testing.T) {
	if !long() {
		t.Skip("TestBotGrowsByItself of package shard is its short form")
	}
	o := simOptions(1)
	o.Guilds, o.Members, o.Channels, o.ReplayBuffer = 1950, 2, 1, -1
	c := newCluster(t, o)
	c.Three()
	with := map[int]int{} // the number of guilds with which the bot got so many shards
	r := c.While(func() {
		every := time.NewTicker(time.Minute / 100)
		defer every.Stop()
		for guilds := o.Guilds; guilds < 2650; guilds++ {
			<-every.C
			c.sim.AddGuild(2)
			if guilds%10 == 0 {
				if layout := c.bot().Layout; with[layout] == 0 {
					with[layout] = guilds
				}
			}
		}
	})
	c.wholeWith(2)
	if b := c.bot(); b.Layout != 2 || b.Fullest > 1500 {
		t.Errorf("%d shards, the fullest with %d guilds", b.Layout, b.Fullest)
	}
	s := c.sim.Ledger().Summary()
	t.Logf("FIGURE growth by itself: two shards with %d guilds; %d pings, %d lost, %d doubled, the slowest answered after %v; %d IDENTIFYs",
		with[2], s.Sent, len(s.Unanswered), len(s.Duplicated), r.slowest, s.Identifies)
}
