package browser

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

// What the console may cost with 256 shards and 100,000 guilds: time until a warm node's page
// shows the cluster, and the part of a core that the node uses more while the page is open.
const (
	firstView = 300 * time.Millisecond
	openCost  = 0.02
)

// parts says when the browser began to wait for each part of the page, and had it.
const parts = `performance.getEntriesByType('resource').map((e) => '\\n' + [e.name, e.startTime, e.requestStart, e.responseStart, e.responseEnd].join(' ')).join('')`

// TestLarge: the page of a large bot is there at once, and costs next to nothing.
func TestLarge(t *testing.T) {
	if os.Getenv("BOTNODE_LARGE") == "" {
		t.Skip("100,000 guilds take a minute and 2 GiB: `make test-browser-large` runs it")
	}
	b := open(t)
	c := newCluster(t, sim.Options{
		Shards: 256, MaxConcurrency: 256, Guilds: 100_000, Members: 1, Channels: 1, VoiceChannels: 1, Roles: 1,
		NoRouteLimits: true, GlobalLimit: -1,
	})
	url := c.alone()
	visit := func() time.Duration {
		b.visit("about:blank")
		b.visit(url)
		b.until(`document.querySelectorAll('.cell.ready').length >= 256`)
		// When the browser had the cells on the screen, by its own clock.
		return time.Duration(eval[float64](b, `performance.getEntriesByName('shown')[0].startTime`) * float64(time.Millisecond))
	}
	visit() // the first one warms the browser up
	best := visit()
	// Others may use the machine, too: one visit without them will do.
	for try := 0; best > firstView && try < 30; try++ {
		best = min(best, visit())
	}
	if best > firstView {
		t.Errorf("the first view takes %v, want %v; by part, in ms:%s", best, firstView, eval[string](b, parts))
	}
	// What else the node does comes and goes: the page is opened and closed again and again.
	b.until(`document.querySelector('[data-figure=events] b').textContent === '0'`)
	var with, without float64
	const rounds = 4
	for range rounds {
		with += spent(t, c.Nodes["joe"].Proc.PID(), 10*time.Second) / rounds
		b.visit("about:blank")
		without += spent(t, c.Nodes["joe"].Proc.PID(), 10*time.Second) / rounds
		visit()
	}
	t.Logf("first view %v; the node uses %.2f %% of a core with the page and %.2f %% without", best, 100*with, 100*without)
	if with-without > openCost {
		t.Errorf("the page costs %.2f %% of a core", 100*(with-without))
	}
}

// spent returns the part of a core that a process uses over a while.
func spent(t *testing.T, pid int, while time.Duration) float64 {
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
	return float64(ticks()-before) / 100 / while.Seconds()
}
