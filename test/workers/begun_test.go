//go:build workers && linux

package workers

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// deadlyBurst is read by the bot at once, so that it is killed before it has reported any of these messages.
var deadlyBurst = []string{"before 1", "before 2", "!crash", "after 1", "after 2"}

func TestKillLeavesTheEventsThatHaveNotBegun(t *testing.T) {
	t.Parallel()
	for name, command := range map[string]func(*testing.T) []string{
		"discordjs": discordJS.command,
		"discordpy": discordPy.command,
		"child":     func(t *testing.T) []string { return []string{discordJS.command(t)[0], "manager.js"} },
		"bun":       bunCommand,
	} {
		t.Run(name, func(t *testing.T) {
			if testing.Short() && name != "discordjs" {
				t.Skip("long form: the short one has only discord.js")
			}
			c := newCluster(newSite(t, 1), setup{command: command(t), flags: replayingAll(), oneNode: true})
			pid := c.awaitEventsInTime()
			if !hasBegunFile(pid) {
				t.Error("the process has no file for the events that begin, or that file still has a name")
			}
			c.wantCallsOfBurst(pid, deadlyBurst)
			if interrupted := c.interrupted(); interrupted < 1 || interrupted > 3 {
				t.Errorf("%d events count as interrupted", interrupted)
			}
		})
	}
}

func bunCommand(t *testing.T) []string {
	t.Helper()
	bun, err := exec.LookPath("bun")
	if err != nil {
		t.Skip("it needs Bun")
	}
	return []string{bun, discordJS.command(t)[1]}
}

// Under `botnode run`, all events that the process was sent count as begun.
func TestKillUnderRunRepeatsNoEvent(t *testing.T) {
	t.Parallel()
	released := testproc.Older(t, "../..", testproc.LastRelease)
	for name, binaries := range map[string]struct{ node, run string }{
		"current": {}, "older-node": {node: released}, "older-run": {run: released},
	} {
		t.Run(name, func(t *testing.T) {
			inEachLibrary(t, func(t *testing.T, command []string) {
				s := newSite(t, 1)
				s.Program.Path = binaries.node
				c := newCluster(s, setup{oneNode: true})
				c.OK("joe", "client-key", "create", "bot", "--rights", "events,rest,catchup", "--out", "key")
				run := []string{"run", "--proxy", c.Nodes["joe"].Proxy, "--client-key-file", "key", replayAll, "--"}
				s.spawn("run", c.Nodes["joe"].Machine, testproc.Options{
					Path: binaries.run, Args: append(run, command...), Env: []string{"CALLS=" + c.calls.path},
				})
				c.wantCallsOfBurst(c.awaitEventsInTime(), deadlyBurst[:3])
			})
		})
	}
}

// awaitEventsInTime returns the process that gets the messages, once it has no backlog and nothing to do.
func (c *cluster) awaitEventsInTime() (pid int) {
	c.T.Helper()
	wait.For(c.T, "the worker is ready", func() error { return c.calls.has("ready", 0) })
	l := c.numbered(5, "echo")
	l.served(0)
	l.served(time.Second)
	l.stop()
	return c.awaitCall("the load is over").pid
}

// awaitCall writes a message, and returns the call of its listener when all events are finished.
func (c *cluster) awaitCall(text string) call {
	c.T.Helper()
	_, err := c.say(sim.Say{Channel: c.channels[0], Content: text})
	c.Must(err)
	wait.Until(c.T, "the bot gets a message", func() bool { return len(c.callsWith(text)) > 0 })
	c.awaitWorker("all events are finished", func(w api.Worker) bool { return w.Unfinished == 0 })
	return c.callsWith(text)[0]
}

func (c *cluster) callsWith(text string) []call {
	return slices.DeleteFunc(slices.Clone(c.calls.read()), func(x call) bool { return !strings.Contains(x.text, text) })
}

// wantCallsOfBurst sends deadlyBurst. No message may reach a listener twice, and the certain ones must reach it.
func (c *cluster) wantCallsOfBurst(pid int, certain []string) {
	c.T.Helper()
	c.Must(syscall.Kill(pid, syscall.SIGSTOP))
	for _, text := range deadlyBurst {
		_, err := c.say(sim.Say{Channel: c.channels[0], Content: text})
		c.Must(err)
	}
	c.awaitWorker("the process was sent the burst", func(w api.Worker) bool {
		return int(w.Unfinished) >= len(deadlyBurst) && w.WaitingMS == 0
	})
	c.Must(syscall.Kill(pid, syscall.SIGCONT))
	c.awaitWorker("the process has crashed", func(w api.Worker) bool { return w.Crashes > 0 })
	c.awaitCall("the burst is over")
	for _, text := range deadlyBurst {
		calls := len(c.callsWith(text))
		isMissing := calls == 0 && slices.Contains(certain, text)
		if calls > 1 || isMissing {
			c.T.Errorf("the listener was called %d times for %q", calls, text)
		}
	}
}

func hasBegunFile(pid int) bool {
	descriptors, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid)) // the pattern is valid
	return slices.ContainsFunc(descriptors, func(descriptor string) bool {
		path, _ := os.Readlink(descriptor) // it may have been closed
		return strings.Contains(path, "botnode-begun-") && strings.HasSuffix(path, "(deleted)")
	})
}
