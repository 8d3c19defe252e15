//go:build workers && linux

package workers

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

// mentions returns nil if a text has all the parts.
func mentions(text string, parts ...string) error {
	for _, part := range parts {
		if !strings.Contains(text, part) {
			return fmt.Errorf("no %q in:\n%s", part, text)
		}
	}
	return nil
}

// finish stops a load of messages, and waits until each has its one answer.
func (l *load) finish() {
	l.t.Helper()
	l.stop()
	l.until("each message has one answer", func() error { return shown(l.read(), 1) })
}

func TestBrokenVersionLeavesTheOldOneRunning(t *testing.T) {
	t.Parallel()
	c := newCluster(newSite(t, 4), setup{command: discordJS.command(t)})
	c.serving()
	l, old := c.messages(), c.active()

	must(t, os.WriteFile(c.path("bot.js"), []byte("process.exit(7);\n"), 0o600))
	output, code := c.run("worker", "restart")
	if err := mentions(output, "exit status 7"); err != nil || code == 0 {
		t.Errorf("the command ends with code %d: %v", code, err)
	}
	l.served(time.Second)
	l.finish()
	if now := c.active(); now != old {
		t.Errorf("process %d has taken over from %d", now.pid, old.pid)
	}
}

func TestEventThatKillsThreeProcessesIsADeadLetter(t *testing.T) {
	t.Parallel()
	c := newCluster(newSite(t, 4), setup{command: discordJS.command(t)})
	c.serving()
	l := c.messages()
	l.served(0)

	_, err := c.say(sim.Say{Content: "!crash"})
	must(t, err)
	l.served(time.Second)
	l.finish()
	killed := slices.DeleteFunc(slices.Clone(c.calls.read()), func(c call) bool {
		return !strings.Contains(c.text, "!crash")
	})
	if len(killed) != 3 {
		t.Errorf("the event has killed %d processes", len(killed))
	}
	if letters := c.ok("dead-letter", "list"); strings.Count(letters, "MESSAGE_CREATE") != 1 {
		t.Errorf("want one dead letter, and none of the messages around it:\n%s", letters)
	}
}

func TestProgramThatNeverComesIsStopped(t *testing.T) {
	t.Parallel()
	c := newCluster(newSite(t, 4), setup{
		command: []string{"sh", "-c", "echo $$ 0 started 0 [] >>$CALLS; exec sleep 600"},
		flags:   []string{"--worker-start-timeout", "2s"},
	})
	c.until("the program has started", func() error { return c.calls.has("started", 0) })
	c.until("the program is stopped", func() error { return ended(c.calls.read()[0].pid) })
	c.until("the status has cause and cure", func() error {
		output, _ := c.run("worker", "status")
		return mentions(output, "NODE_OPTIONS")
	})
	if st, err := c.status(c.nodes[0]); err != nil || st.Health == "ok" {
		t.Errorf("without a worker the cluster is %q: %v", st.Health, err)
	}
}

func TestRunLeavesASilentNode(t *testing.T) {
	t.Parallel()
	command := discordJS.command(t)
	s := newSite(t, 4)
	c := newCluster(s, setup{oneHost: true})
	c.ok("client-key", "create", "bot", "--rights", "events,rest,catchup", "--out", "key")
	proxies := strings.Join([]string{c.nodes[0].proxy, c.nodes[1].proxy, c.nodes[2].proxy}, ",")
	c.supervisor = s.spawn("run", 0, testproc.Options{
		Path: c.bin, Args: append([]string{"run", "--proxy", proxies, "--client-key-file", "key", "--"}, command...),
		Env: []string{"CALLS=" + c.calls.path},
	})
	_, undisturbed := s.direct("undisturbed", command, "QUIET=1")
	c.serving()
	tr := s.begin(undisturbed)
	tr.judge(c.calls, c.disturb(tr.load, silentNode))
}

// silentNode pauses the node of a copy that `botnode run` has started.
var silentNode = stop{"silent-node", false, func(c *cluster, w worker, l *load) {
	began := time.Now()
	must(c.t, w.node.proc.Signal(syscall.SIGSTOP))
	c.until("the copy has ended", func() error { return ended(w.pid) })
	noticed := time.Since(began)
	c.t.Logf("FIGURE the silent node was noticed after %v", noticed.Round(100*time.Millisecond))
	if long() && noticed > 2*time.Second {
		c.t.Errorf("the silent node was noticed after %v", noticed)
	}
	l.served(0)
	must(c.t, w.node.proc.Signal(syscall.SIGCONT))
}}
