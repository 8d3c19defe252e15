//go:build unix

package scenario

import (
	"regexp"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testworker"
	"github.com/botnode/botnode/internal/testkit/wait"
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
	c.statusMatches(other, `interrupted events: 1\n`)
	listed := c.outputMatches(other, title+`.*\n  interrupted at .*:\n    /pay by user (\d+) .*botnode why (\d+)`, "errors")
	c.outputMatches(other, `/pay by user`, "errors", "--handler", "pay")
	c.outputMatches(other, `no errors`, "errors", "--handler", "ping")
	c.outputMatches(other, `=> the event was interrupted, .*; the user got the notice`, "why", listed[2])
	c.outputMatches(other, `=> the event was interrupted`, "why", "--user", listed[1])
	c.outputMatches(other, `interrupted_notice: +`+regexp.QuoteMeta(strconv.Quote(text)), "config", "show")
}
