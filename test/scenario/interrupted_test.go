//go:build unix

package scenario

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testworker"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node/status"
)

// outputMatches waits until the output of a command matches a pattern, and returns the pattern's groups.
func (c *cluster) outputMatches(id, pattern string, args ...string) (groups []string) {
	c.T.Helper()
	wait.For(c.T, pattern, func() error {
		res := c.CLI(id, args...)
		groups = regexp.MustCompile(pattern).FindStringSubmatch(res.Stdout)
		return wait.That(groups != nil, "the output of %v is:\n%s%s", args, res.Stdout, res.Stderr)
	})
	return groups
}

func TestOwnerSeesWhatWasInterrupted(t *testing.T) {
	t.Parallel()
	for how, title := range map[string]string{
		"kill": "The worker crashed", "lost node": "The worker was lost", "restart": "A restart interrupted",
	} {
		t.Run(how, func(t *testing.T) {
			simtest.Run(t, func(t *testing.T) { interruptACommand(t, how, title) })
		})
	}
}

func interruptACommand(t *testing.T, how, title string) {
	var running atomic.Pointer[testworker.Process]
	script := func(p *testworker.Process) {
		p.Serve(discord.IntentGuilds, func(e *testworker.Event) error {
			if e.Type == discord.EventInteractionCreate {
				running.Store(p)
				p.Sleep(time.Hour)
			}
			return nil
		})
	}
	c := clusterWithWorker(t, script, []string{"--worker-drain-timeout", "1s"})
	const text = `Neustart: "bitte" prüfen`
	c.OK("joe", "config", "set", "interrupted_notice="+text)
	first := c.Bot().Worker.Node
	other := c.Other(first)

	command, err := c.Sim.Interact(sim.Interact{Name: "pay"})
	c.Must(err)
	wait.Until(t, "the listener runs", func() bool { return running.Load() != nil })
	switch how {
	case "kill":
		running.Load().Kill()
	case "restart":
		c.OK(other, "worker", "restart", "--now")
	default:
		c.Kill9(first)
	}

	if notice, err := command.Answer(t.Context()); err != nil || notice.Content != text {
		t.Errorf("the user sees %q: %v", notice.Content, err)
	}
	c.statusMatches(other, map[string]string{
		"kill":      `crashes: 1, interrupted events: 1\n  last crash: ` + first,
		"restart":   `crashes: 0, interrupted events: 1\n  errors`,
		"lost node": `crashes: 0, processes lost with their node: 1, interrupted events: 1\n  last lost process: ` + first,
	}[how])
	listed := c.outputMatches(other, title+`.*\n  interrupted at .*:\n    /pay by user (\d+) .*botnode why (\d+)`, "errors")
	c.outputMatches(other, `/pay by user`, "errors", "--handler", "pay")
	c.outputMatches(other, `no errors`, "errors", "--handler", "ping")
	c.outputMatches(other, `=> the event was interrupted, .*; the user got the notice`, "why", listed[2])
	c.outputMatches(other, `=> the event was interrupted`, "why", "--user", listed[1])
	c.outputMatches(other, `interrupted_notice: +`+regexp.QuoteMeta(strconv.Quote(text)), "config", "show")
}

func TestPowerCutIsNoCrash(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		c := clusterWithWorker(t, idleBot, nil)
		ids := c.Alive()
		for cut := range uint64(status.CrashLoop + 1) {
			host := c.Bot().Worker.Node
			for _, id := range ids {
				c.Kill9(id)
			}
			for _, id := range ids {
				c.Launch(c.Nodes[id])
			}
			c.WaitReady()
			c.awaitWorker("the bot runs again", func(w *api.Worker) bool { return w.LostProcesses > cut })
			counts := fmt.Sprintf(`crashes: 0, processes lost with their node: %d\n`, cut+1)
			c.statusMatches("joe", counts+"  last lost process: "+host)
			c.outputMatches("joe", `the bot has lost its process on `+host+`: [^\n]*\n(.*moves from `+host+`.*\n)?`+
				`.*starting the bot\n$`, "logs")
		}
		if out := c.OK("joe", "status") + c.OK("joe", "errors"); strings.Contains(out, "crashed") {
			t.Error(out)
		}
	})
}

func TestCommandsWithoutAnAnswerAreListed(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		c := clusterWithWorker(t, idleBot, nil)
		command, err := c.Sim.Interact(sim.Interact{Name: "pay"})
		c.Must(err)
		if notice, err := command.Answer(t.Context()); err != nil || notice.Content != deferral.Unanswered {
			t.Errorf("the user sees %q: %v", notice.Content, err)
		}
		c.outputMatches("joe", `pay .*The bot gave no answer`, "errors")

		ids := c.Alive()
		for _, id := range ids {
			c.Kill9(id)
		}
		_, err = c.Sim.Interact(sim.Interact{Name: "balance"})
		c.Must(err)
		time.Sleep(10 * time.Second) // on the virtual clock
		for _, id := range ids {
			c.Launch(c.Nodes[id])
		}
		c.WaitReady()
		c.outputMatches("joe", `balance .*The command expired`, "errors")
	})
}
