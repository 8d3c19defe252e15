//go:build unix

package scenario

import (
	"errors"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

func TestHandlerPanicsAndFails(t *testing.T) {
	run(t, func(t *testing.T) {
		c := threeOf(t, testbot.Talk, testcluster.Options(3))
		c.Answered(c.Say(0, "!panic once"), "done")
		c.Answered(c.Say(1, "!fail once"), "done")
		if n := c.Bot().DeadLetters; n != 0 {
			t.Errorf("%d dead letters of what went well at the second attempt", n)
		}
		c.Load(3*time.Second, func() { c.Say(0, "!panic always") })
		wait.Until(t, "the poison is a dead letter", func() bool { return c.Bot().DeadLetters == 1 })
		c.Unharmed()
		if ids := c.Alive(); len(ids) != 3 {
			t.Errorf("a panic ended a node: %v live", ids)
		}
		c.Counted("pings", c.Summary().Sent)
	})
}

// TestHandlerHangs has a handler that returns never. Nobody else waits for it, its own
// channel included; and what it left undone another node does when its own is killed.
func TestHandlerHangs(t *testing.T) {
	run(t, func(t *testing.T) {
		c := threeOf(t, testbot.Talk, testcluster.Options(3))
		owner, m := c.OwnerOf(0), c.Say(0, "!hang once")
		wait.Until(t, "it runs", func() bool { return c.Bot().Unacked > 0 })
		begun := time.Now()
		for range 3 * len(c.Sim.GuildIDs()) {
			c.Sim.Ping()
		}
		c.WaitAnswered()
		c.AtMost("the answers behind it", time.Since(begun), 2*time.Second) // its channel waits for a second
		wait.Until(t, "nothing else is left", func() bool { return c.Bot().Unacked == 1 })
		c.Kill9(owner)
		c.Answered(m, "done")
		c.WaitAnswered()
		c.Restart(owner)
		c.WaitReady()
		c.Unharmed()
		c.Counted("pings", c.Summary().Sent)
	})
}

// TestDeadLettersFillTheBacklog: what handlers give up has a part in the bound, until an
// operator has them try it again.
func TestDeadLettersFillTheBacklog(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: handlers give up 15,000 messages")
	}
	run(t, func(t *testing.T) {
		const messages = 15_000
		c := newCluster(t, testcluster.BacklogOptions())
		open := c.Stuck(16, "STUCKBOT_FAILS=1")
		load := c.Sim.StartLoad(sim.Load{Kind: "message", Rate: 5000, N: messages})
		wait.For(t, "the backlog is full", func() error { return testcluster.BacklogFull(c.Status()) })
		wait.Until(t, "the log says so, too", func() bool { return c.Logged("backlog_full") > 0 })
		wait.For(t, "dead letters fill the backlog", func() error {
			st := c.Status()
			return errors.Join(testcluster.BacklogFull(st),
				wait.That(st.Bots[0].Unacked == 0, "%d events are not given up yet", st.Bots[0].Unacked))
		})
		if n := c.Logged("handler_failed"); n == 0 || n > 20 {
			t.Errorf("%d lines of the log about a handler that fails at everything", n)
		}
		must(t, load.Wait())
		open()
		wait.For(t, "the handlers work again", func() error { // each process looks for the file
			c.OK("joe", "dead-letter", "retry", "--all")
			b := c.Bot()
			return wait.That(b.DeadLetters == 0 && b.Unacked == 0 && !b.Backlog.Paused, "%+v", b)
		})
		c.Counted("messages", messages)
		c.Counted("numbers", messages*(messages-1)/2)
		c.Unharmed()
	})
}
