package browser

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/goal"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestLarge opens the page of a bot with 256 shards and 100,000 guilds, and measures what that costs.
func TestLarge(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: 100,000 guilds take minutes and 2 GiB")
	}
	const shards = 256
	b := open(t)
	smallURL := newCluster(t, sim.Options{Shards: 1}).alone()
	c := newCluster(t, sim.Options{
		Shards: shards, MaxConcurrency: shards, Guilds: 100_000, Members: 1, Channels: 1, VoiceChannels: 1, Roles: 1,
		Bare: true, NoRouteLimits: true, GlobalLimit: -1,
	})
	url := c.alone()
	b.timeFirstView(url, shards) // it warms the browser up
	var large, small []time.Duration
	for range 15 {
		small = append(small, b.timeFirstView(smallURL, 1))
		large = append(large, b.timeFirstView(url, shards))
	}
	goal.AtMost(t, "the first view; control: one shard", 300*time.Millisecond, large, small)

	// What else the node does comes and goes: the page is opened and closed again and again.
	b.until(`document.querySelector('[data-figure=events] b').textContent === '0'`)
	var with, without []goal.Cores
	for range 5 {
		with = append(with, spent(t, c.Nodes["joe"].Proc.PID(), 10*time.Second))
		b.visit("about:blank")
		without = append(without, spent(t, c.Nodes["joe"].Proc.PID(), 10*time.Second))
		b.timeFirstView(url, shards)
	}
	goal.AddsAtMost(t, "the node's CPU; control: no page open", 0.02, with, without)
}

// TestOpenSearch leaves the results of a search by name open, and measures what that costs.
func TestOpenSearch(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: it measures for a minute")
	}
	const shards = 20
	b := open(t)
	c := newCluster(t, sim.Options{
		Shards: shards, MaxConcurrency: shards, Guilds: 20_000, Members: 10, NoRouteLimits: true, GlobalLimit: -1,
	})
	b.timeFirstView(c.alone(), shards)
	wait.Until(t, "the last guild is cached", func() bool {
		return strings.Contains(c.Get("joe", "/v1/cache/search?q=guild+19999"), "Guild 19999")
	})
	b.until(`document.querySelector('[data-figure=events] b').textContent === '0'`)
	const searches = `performance.getEntriesByType('resource').filter((r) => r.name.includes('/cache/search')).length`
	eval[bool](b, `performance.clearResourceTimings(), true`)
	b.search("guild 19999")
	b.see(`[data-match=guild] a`)
	node := c.Nodes["joe"].Proc.PID()
	with := spent(t, node, 35*time.Second)
	if n := eval[int](b, searches); n != 1 {
		t.Errorf("the page has searched %d times", n)
	}
	b.search("guild 19999")
	b.until(searches + ` > 1`)
	b.visit("about:blank")
	without := spent(t, node, 20*time.Second)
	goal.AddsAtMost(t, "the node's CPU; control: no page open", 0.02, []goal.Cores{with}, []goal.Cores{without})
}

// timeFirstView opens a console anew, and returns when it had all shards on the screen, by the browser's own clock.
func (b *tab) timeFirstView(url string, shards int) time.Duration {
	b.visit("about:blank")
	b.visit(url)
	b.until(fmt.Sprint(`document.querySelectorAll('.cell.ready').length >= `, shards))
	b.until(`performance.getEntriesByName('shown').length > 0`)
	ms := eval[float64](b, `performance.getEntriesByName('shown')[0].startTime`)
	return time.Duration(ms * float64(time.Millisecond))
}

// spent returns the part of a core that a process uses over a while.
func spent(t *testing.T, pid int, while time.Duration) goal.Cores {
	t.Helper()
	ticks := func() (sum int) {
		b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		if err != nil {
			t.Skip("no /proc tells how much a process uses")
		}
		_, rest, _ := strings.Cut(string(b), ") ")
		for _, f := range strings.Fields(rest)[11:13] { // in user mode, and in the kernel
			n, _ := strconv.Atoi(f)
			sum += n
		}
		return sum
	}
	before := ticks()
	<-time.After(while)
	return goal.Cores(float64(ticks()-before) / 100 / while.Seconds())
}
