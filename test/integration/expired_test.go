//go:build unix

package integration

import (
	"context"
	"fmt"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestCommandsOfAnOutageTakeNoEffect has users run commands while no node runs, until Discord has shown them an error.
func TestCommandsOfAnOutageTakeNoEffect(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for Discord's deadline; test/scenario/author has the kills on the virtual clock")
	}
	for name, tt := range map[string]struct {
		nodes     int
		isPause   bool
		clockLead time.Duration
	}{
		"the only node is killed":              {nodes: 1},
		"the only node is paused, clock ahead": {nodes: 1, isPause: true, clockLead: -time.Hour},
		"all are killed, clocks behind":        {nodes: 3, clockLead: time.Hour},
		"all are paused":                       {nodes: 3, isPause: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := testcluster.Options(1)
			o.ClockLead = tt.clockLead
			c := newCluster(t, o)
			c.Program.Bot = testbot.Tally
			c.Env = append(c.Env, testbot.HasCommands+"=1")
			if tt.nodes == 1 {
				c.Start("joe", "--bootstrap")
				c.WaitServed()
			} else {
				c.Three()
			}
			c.runUntilAnswered(100)

			for _, id := range c.IDs() {
				if tt.isPause {
					c.pause(id)
				} else {
					c.Kill9(id)
				}
			}
			const commands = 20
			for n := range commands {
				c.runCommand(n)
			}
			time.Sleep(4 * time.Second) // the outage is the scenario
			if tt.isPause {
				for _, id := range c.IDs() {
					c.Signal(id, syscall.SIGCONT)
				}
			} else {
				c.RestartAll(0)
			}

			c.runUntilAnswered(200)
			wait.Until(t, "nothing waits", func() bool { return c.Bot().Unacked == 0 })
			items, err := c.Client("joe").KVList(t.Context(), "command/")
			must(t, err)
			var done []string
			for _, item := range items {
				if n, _ := strconv.Atoi(item.Key[len("command/"):]); n < commands {
					done = append(done, item.Key)
				}
			}
			if len(done) > 0 {
				t.Errorf("%d of %d expired commands have taken effect: %v", len(done), commands, done)
			}
		})
	}
}

// pause stops a node's process, and waits until the signal has reached all of its threads.
func (c *cluster) pause(id string) {
	c.T.Helper()
	c.Signal(id, syscall.SIGSTOP)
	wait.Until(c.T, id+" is silent", func() bool {
		ctx, cancel := context.WithTimeout(c.T.Context(), 300*time.Millisecond)
		defer cancel()
		_, err := c.Client(id).Errors(ctx, "")
		return err != nil
	})
}

func (c *cluster) runCommand(n int) {
	c.T.Helper()
	options := []map[string]any{{"name": "n", "type": 4, "value": n}}
	_, err := c.Sim.Interact(sim.Interact{Name: testbot.QuickCommand, Options: options})
	c.Must(err)
}

// runUntilAnswered runs a command until it has an answer. The shard has then handled its earlier events.
func (c *cluster) runUntilAnswered(n int) {
	c.T.Helper()
	wait.Until(c.T, "a command is answered", func() bool {
		c.runCommand(n)
		return len(c.Visible(fmt.Sprint("answer ", n))) > 0
	})
}

func TestCrashIsBlamedOnItsCommandThatHasExpired(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for Discord's deadline")
	}
	t.Parallel()
	s := newSupervised(t, 1)
	s.use("at-once")
	s.WaitExit("n0")
	time.Sleep(4 * time.Second) // the outage is the scenario
	s.Launch(s.Nodes["n0"])
	s.WaitReady()
	s.awaitListedFailure("at-once", "has crashed node")
}
