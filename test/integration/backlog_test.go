//go:build linux

package integration

import (
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
)

var backlogFlag = flag.Bool("backlog", false, "TestBacklogHasABound with a million messages and the default bound")

// backlogForm is a size of TestBacklogHasABound.
type backlogForm struct {
	messages int
	rate     float64
	bound    int // MiB, of --max-backlog
	memory   int // MiB that a node may have, and is told of by GOMEMLIMIT
}

// TestBacklogHasABound has all handlers hang while far more messages come than the
// nodes' memory holds. No node may end or grow above its memory, whatever is killed and
// started again meanwhile; and when the handlers work again each message is handled once.
func TestBacklogHasABound(t *testing.T) {
	if !*backlogFlag {
		parallel(t)
	}
	form := backlogForm{messages: 30_000, rate: 20_000, bound: 16, memory: 200}
	if *backlogFlag {
		form = backlogForm{messages: 1_000_000, rate: 20_000, bound: 256, memory: 600}
	}
	c, open := stuckBots(t, form.bound, fmt.Sprintf("GOMEMLIMIT=%dMiB", form.memory*9/10))
	load := c.sim.StartLoad(sim.Load{Kind: "message", Rate: form.rate, N: form.messages})
	c.poll("the status says that the backlog is full", 5*time.Minute, func() error { return full(c.status()) })
	must(t, load.Wait())
	c.within(form, "all messages were offered")

	c.Kill9("mike")
	c.Restart("mike")
	c.waitAll("mike is back", full)
	c.within(form, "a node was killed")

	c.restartAll()
	c.waitAll("all are back", full)
	c.within(form, "all nodes were killed")

	c.Move(0, "joe")
	c.WaitOwned(0, "joe")
	c.Move(0, "mike")
	c.WaitOwned(0, "mike")

	must(t, os.WriteFile(open, nil, 0o600))
	start := time.Now()
	c.pollKey("messages", int64(form.messages/2), false)
	c.within(form, "half is handled")
	c.restartAll()
	c.pollKey("messages", int64(form.messages), true)
	c.pollKey("numbers", int64(form.messages)*int64(form.messages-1)/2, true)
	t.Logf("FIGURE backlog: handled %v after the handlers worked again", time.Since(start))
	c.within(form, "everything is handled")
	c.waitAll("nothing is left", func(st api.Status) error {
		b := st.Bots[0]
		return yes(b.Unacked == 0 && b.DeadLetters == 0 && b.Gaps == 0 && !b.Backlog.Paused, "%+v", b)
	})
	c.Unharmed()
}

// TestDeadLettersFillTheBacklog: what handlers give up has a part in the bound, until an
// operator has them try it again.
func TestDeadLettersFillTheBacklog(t *testing.T) {
	parallel(t)
	const messages = 15_000
	c, open := stuckBots(t, 16, "STUCKBOT_FAILS=1")
	load := c.sim.StartLoad(sim.Load{Kind: "message", Rate: 5000, N: messages})
	c.poll("the backlog is full", time.Minute, func() error { return full(c.status()) })
	c.poll("the log says so, too", time.Second, func() error { return yes(c.logged("backlog_full") > 0, "it doesn't") })
	c.poll("dead letters fill the backlog", time.Minute, func() error {
		st := c.status()
		return errors.Join(full(st), yes(st.Bots[0].Unacked == 0, "%d events are not given up yet", st.Bots[0].Unacked))
	})
	if n := c.logged("handler_failed"); n == 0 || n > 20 {
		t.Errorf("%d lines of the log about a handler that fails at everything", n)
	}
	must(t, load.Wait())
	must(t, os.WriteFile(open, nil, 0o600))
	c.poll("the handlers work again", time.Minute, func() error { // each process looks for the file
		c.OK("joe", "dead-letter", "retry", "--all")
		b := c.bot()
		return yes(b.DeadLetters == 0 && b.Unacked == 0 && !b.Backlog.Paused, "%+v", b)
	})
	c.pollKey("messages", messages, true)
	c.pollKey("numbers", messages*(messages-1)/2, true)
	c.Unharmed()
}

// stuckBots starts three nodes whose handlers work once the file open is there, against a
// Discord that forgets nothing, so that every message can be counted.
func stuckBots(t *testing.T, bound int, env ...string) (c *cluster, open string) {
	t.Helper()
	o := simOptions(3)
	o.Guilds = 300
	o.PadMessages, o.ReplayBuffer = 1100, -1
	c = newCluster(t, o)
	open = filepath.Join(c.dir, "open")
	for _, id := range []string{"joe", "mike", "robert"} {
		n := c.New(id, "--max-backlog", strconv.Itoa(bound))
		n.env = append([]string{"STUCKBOT_OPEN=" + open}, env...)
		c.Launch(n, program(t, "./test/integration/stuckbot"))
		c.WaitServing(id)
	}
	c.Join("mike", "joe")
	c.Join("robert", "joe")
	c.WaitReady()
	return c, open
}

// full is nil if a status says that the backlog is full, and of which handler.
func full(st api.Status) error {
	for _, p := range st.Problems {
		if p.Code == "backlog_full" && strings.Contains(p.Message, "handler save") && st.Health != "ok" {
			return nil
		}
	}
	return yes(false, "%s, %+v", st.Health, st.Problems)
}

// logged counts the lines with a code in the logs of all nodes.
func (c *cluster) logged(code string) (n int) {
	for _, node := range c.nodes {
		n += strings.Count(node.proc.Log(), `"code":"`+code+`"`)
	}
	return n
}

// restartAll kills all nodes and starts them again.
func (c *cluster) restartAll() {
	c.t.Helper()
	for id := range c.nodes {
		c.Kill9(id)
	}
	for _, n := range c.nodes {
		c.Launch(n, n.proc.Path())
	}
	for id := range c.nodes {
		c.WaitServing(id)
	}
}

// pollKey waits until a number in the store is as large as wanted, and no larger where it
// is to be that exactly.
func (c *cluster) pollKey(key string, want int64, exactly bool) {
	c.t.Helper()
	c.poll(key, 10*time.Minute, func() error {
		var item api.KVItem
		if err := c.request(http.MethodGet, "joe", "/v1/kv/"+key, nil, &item); err != nil {
			return err
		}
		n, err := strconv.ParseInt(string(item.Value), 10, 64)
		if err != nil || exactly && n > want {
			c.t.Fatalf("%s is %s, %v; want %d", key, item.Value, err, want)
		}
		return yes(n >= want, "it is %d, want %d", n, want)
	})
}

// within asserts that every node lives, and never had more memory than it may have.
func (c *cluster) within(form backlogForm, when string) {
	c.t.Helper()
	for id, n := range c.nodes {
		b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.proc.PID()))
		if err != nil || !n.proc.Alive() {
			c.t.Fatalf("%s has ended (%v) when %s", id, err, when)
		}
		var peak, now int
		for line := range strings.Lines(string(b)) {
			_, _ = fmt.Sscanf(line, "VmHWM: %d kB", &peak)
			_, _ = fmt.Sscanf(line, "VmRSS: %d kB", &now)
		}
		c.t.Logf("FIGURE backlog: %s has %d MiB, %d at most, when %s", id, now>>10, peak>>10, when)
		if peak == 0 || peak>>10 > form.memory {
			c.t.Errorf("%s had %d MiB, more than %d, when %s", id, peak>>10, form.memory, when)
		}
	}
}
