//go:build unix

package scenario

import (
	"errors"
	"regexp"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testworker"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// statusMatches waits until a node's status, as a person reads it, matches a pattern.
func (c *cluster) statusMatches(id, pattern string) {
	c.T.Helper()
	wait.For(c.T, pattern, func() error {
		out := c.OK(id, "status")
		return wait.That(regexp.MustCompile(pattern).MatchString(out), "the status at %s is:\n%s", id, out)
	})
}

func TestStatusNamesAWorkersCommandThatHangs(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		script := func(p *testworker.Process) {
			p.Serve(discord.IntentGuilds, func(e *testworker.Event) error {
				if e.Type == discord.EventInteractionCreate {
					p.Sleep(40 * time.Second)
				}
				return nil
			})
		}
		c := clusterWithWorker(t, script, nil)
		other := c.Other(c.Bot().Worker.Node)
		for range 2 {
			_, err := c.Sim.Interact(sim.Interact{Name: "report"})
			c.Must(err)
		}
		time.Sleep(32 * time.Second) // on the virtual clock
		c.statusMatches(other, `for a deferred answer: /report \(2 uses, the oldest for 32s\)\n`)
		time.Sleep(20 * time.Second) // the listeners end, and a node withdraws its deferrals
		c.lacks(c.OK(other, "status"), "deferred answer")
	})
}

func TestStatusAnswersAWorkersOwnerFirst(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		script := func(p *testworker.Process) {
			p.Serve(discord.IntentGuilds|discord.IntentGuildMessages, func(e *testworker.Event) error {
				if e.Type == "MESSAGE_CREATE" {
					return errors.New("TypeError: no \x1b[2J such item")
				}
				return nil
			})
		}
		c := clusterWithWorker(t, script, nil)
		first := c.Bot().Worker.Node
		other := c.Other(first)
		c.statusMatches(other, `^bot \S+ is up on `+first+`, for .*\n  uses: 64 MiB of memory, 0.0% CPU\n`+
			`  restarts and deploys: 0, crashes: 0\n  errors in the last 24 hours: none\n\ncluster ok`)

		c.Say(0, "buy")
		c.statusMatches(other, `24 hours: 1 kind; .*\n    \w+  1x  .* ago  TypeError: no \S+ such item\n`)

		c.Kill9(first)
		c.statusMatches(other, `(?s)^bot \S+ is up on .*  uses: .*\nproblems\n.*`+first+`.*\ncluster degraded`)

		c.Kill9(c.Other(first, other))
		c.statusMatches(other, `^bot \S+ is down, or out of this node's reach`)
	})
}
