//go:build unix

package scenario

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestBurstInAChannel has ten answers for a channel that takes 5 in 5 s. Discord gives
// most buckets their places back one by one, some all at once: each answer is sent as
// soon as there is a place, and never into a 429, also if the shard's owner is killed.
func TestBurstInAChannel(t *testing.T) {
	t.Parallel()
	for _, fixed := range []bool{false, true} {
		for _, kill := range []bool{false, true} {
			t.Run(fmt.Sprintf("fixed %v, killed %v", fixed, kill), func(t *testing.T) {
				run(t, func(t *testing.T) { burst(t, fixed, kill) })
			})
		}
	}
}

func burst(t *testing.T, fixed, kill bool) {
	o := testcluster.Options(1)
	o.Latency, o.NoRouteLimits, o.GlobalLimit, o.FixedWindows = 100*time.Millisecond, false, 50, fixed
	c := threeOf(t, busyBot, o)
	b := &busyGuild{cluster: c, guild: c.Sim.GuildIDs()[0]}
	b.pongsWithin(t, time.Minute, 1, 1) // the route's bucket is known from then on

	late := 400 * time.Millisecond
	if kill {
		late += o.Latency // the next leader has to learn the bucket from an answer
	}
	began := time.Now()
	for range 10 {
		b.said++
		b.say(t, 0, fmt.Sprintf("!ping %d", b.said))
	}
	var at []time.Duration
	wait.For(c.T, "ten answers", func() error {
		at = at[:0]
		for _, p := range c.Sim.Ledger().Posted() {
			if p.Channel == b.Sim.TextChannels(b.guild)[0] && !p.Deduped {
				at = append(at, p.At.Sub(began))
			}
		}
		if kill && len(at) > 2 {
			kill = false
			c.Kill9(c.OwnerOf(0))
		}
		return wait.That(len(at) == 10, "%d", len(at))
	})
	slices.Sort(at)
	sent, limited := 0, 0
	for _, r := range c.Sim.Ledger().Requests() {
		if r.Bucket == "messages.create" && r.At.After(began) {
			sent++
		}
		if r.Status == 429 {
			limited++
		}
	}
	t.Logf("the sixth answer after %v, the tenth after %v; %d requests, %d 429s", at[5].Round(time.Millisecond), at[9].Round(time.Millisecond), sent, limited)
	if limited > 0 {
		t.Errorf("%d 429s", limited)
	}
	// What a death has sent again takes a place, too.
	for _, n := range []int{6, 10} {
		c.AtMost(fmt.Sprint("answer ", n), at[n-1], placeAt(n+sent-10, fixed)+late)
	}
}

// placeAt is when a channel of 5 in 5 s has a place for the n-th request of a burst.
func placeAt(n int, fixed bool) time.Duration {
	if fixed {
		return time.Duration((n-1)/5) * 5 * time.Second
	}
	return time.Duration(max(0, n-5)) * time.Second
}
