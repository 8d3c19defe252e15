//go:build linux

package integration

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node/backup"
)

var backlogFlag = flag.Bool("backlog", false, "TestBacklogHasABound with a million messages and the default bound")

// backlogForm is a size of TestBacklogHasABound.
type backlogForm struct {
	messages int
	rate     float64
	bound    int // MiB, of --max-backlog
	memory   int // MiB that a node may have; its GOMEMLIMIT is the heap limit of a machine of that size
}

// TestBacklogHasABound has all handlers hang while far more messages come than the
// nodes' memory holds. No node may end or grow above its memory, whatever is killed and
// started again meanwhile; and when the handlers work again each message is handled once.
func TestBacklogHasABound(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("long form: 30,000 large messages through three processes")
	}
	form := backlogForm{messages: 30_000, rate: 20_000, bound: 16, memory: 200}
	if *backlogFlag {
		form = backlogForm{messages: 1_000_000, rate: 20_000, bound: 256, memory: 600}
	}
	c := newCluster(t, testcluster.BacklogOptions())
	open := c.Stuck(form.bound, fmt.Sprint("GOMEMLIMIT=", backup.HeapLimitFor(int64(form.memory)<<20)))
	load := c.Sim.StartLoad(sim.Load{Kind: "message", Rate: form.rate, N: form.messages})
	wait.Within(t, "the status says that the backlog is full", 5*time.Minute, func() error {
		return testcluster.BacklogFull(c.Status())
	})
	must(t, load.Wait())
	c.within(form, "all messages were offered")

	c.Kill9("mike")
	c.Restart("mike")
	c.WaitAll("mike is back", testcluster.BacklogFull)
	c.within(form, "a node was killed")

	c.RestartAll(0)
	c.WaitAll("all are back", testcluster.BacklogFull)
	c.within(form, "all nodes were killed")

	c.Move(0, "joe")
	c.WaitOwned(0, "joe")
	c.Move(0, "mike")
	c.WaitOwned(0, "mike")

	open()
	start := time.Now()
	c.WaitCount("messages", form.messages/2)
	c.within(form, "half is handled")
	c.RestartAll(0)
	c.Counted("messages", form.messages)
	c.Counted("numbers", form.messages*(form.messages-1)/2)
	t.Logf("FIGURE backlog: handled %v after the handlers worked again", time.Since(start))
	c.within(form, "everything is handled")
	c.WaitAll("nothing is left", func(st api.Status) error {
		b := st.Bots[0]
		return wait.That(b.Unacked == 0 && b.DeadLetters == 0 && b.Gaps == 0 && !b.Backlog.Paused, "%+v", b)
	})
	c.Unharmed()
}

// within asserts that every node lives, and never had more memory than it may have.
func (c *cluster) within(form backlogForm, when string) {
	c.T.Helper()
	for id, n := range c.Nodes {
		b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.Proc.PID()))
		if err != nil || !n.Proc.Alive() {
			c.T.Fatalf("%s has ended (%v) when %s", id, err, when)
		}
		var peak, now int
		for line := range strings.Lines(string(b)) {
			_, _ = fmt.Sscanf(line, "VmHWM: %d kB", &peak)
			_, _ = fmt.Sscanf(line, "VmRSS: %d kB", &now)
		}
		c.T.Logf("FIGURE backlog: %s has %d MiB, %d at most, when %s", id, now>>10, peak>>10, when)
		if peak == 0 || peak>>10 > form.memory {
			c.T.Errorf("%s had %d MiB, more than %d, when %s", id, peak>>10, form.memory, when)
		}
	}
}
