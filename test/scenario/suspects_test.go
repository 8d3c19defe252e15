//go:build unix

package scenario

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestHandlerKillsItsProcess has an event whose handler ends the process of whoever runs it. The nodes are started
// again each time, as a service manager does. The event ends as a dead letter, and takes no other event with it.
func TestHandlerKillsItsProcess(t *testing.T) {
	for name, tt := range map[string]struct {
		message    string
		slowEvents int
		deaths     int
	}{
		"at once":              {message: "!die always", deaths: 4},
		"beside slow handlers": {message: "!die always", slowEvents: 3, deaths: 4},
		"after some seconds":   {message: "!die-late always", deaths: 5},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(t *testing.T) {
				c := threeOf(t, testbot.Talk, testcluster.Options(3))
				slow := c.beginSlowEvents(tt.slowEvents)
				load := c.Sim.StartLoad(sim.Load{Kind: "ping", Rate: 50})
				c.Say(0, tt.message)
				deaths := c.restartUntilDeadLetter()
				must(t, load.Stop())
				c.WaitReady()
				if letters := c.Bot().DeadLetters; deaths != tt.deaths || letters != 1 {
					t.Fatalf("%d deaths and %d dead letters, want %d and 1", deaths, letters, tt.deaths)
				}
				c.awaitSlowAnswers(slow)
				c.WaitAnswered()
				c.Unharmed()
				c.Counted("pings", c.Summary().Sent)
			})
		})
	}
}

// A handler that crashes its process late may take the slow events beside it along. Those aren't lost: they are dead
// letters, and get their answers when they are retried.
func TestLateCrashLosesNoSlowEvent(t *testing.T) {
	run(t, func(t *testing.T) {
		c := threeOf(t, testbot.Talk, testcluster.Options(3))
		slow := c.beginSlowEvents(3)
		crasher := c.Say(0, "!die-late always")
		deaths := 0
		var letters []api.DeadLetter
		isCrasher := func(letter api.DeadLetter) bool { return letter.Message == crasher.ID.String() }
		wait.For(t, "the crashing event is a dead letter", func() (err error) {
			deaths += c.restartEndedNodes()
			letters, err = c.Client(c.Alive()[0]).DeadLetters(t.Context())
			return cmp.Or(err, wait.That(slices.ContainsFunc(letters, isCrasher), "the dead letters are %+v", letters))
		})
		c.WaitReady()
		if deaths != 5 {
			t.Errorf("%d deaths, want 5", deaths)
		}
		for _, letter := range slices.DeleteFunc(letters, isCrasher) {
			c.OK("joe", "dead-letters", "retry", fmt.Sprint(letter.Pos))
		}
		c.awaitSlowAnswers(slow)
		if answers := c.Visible("done slowly"); len(answers) != len(slow) {
			t.Errorf("%d answers to %d slow events", len(answers), len(slow))
		}
	})
}

// A node that is only cut off hasn't crashed, so its events stay as harmless as they were.
func TestTakeOversFromLivingNodesGiveNoEventUp(t *testing.T) {
	for name, nodes := range map[string][]string{
		"three nodes": {"a", "b", "c"},
		"five nodes":  {"a", "b", "c", "d", "e"},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(t *testing.T) {
				c := newCluster(t, testcluster.Options(1))
				c.Program.Bot = testbot.Talk
				c.StartAll(nodes)
				for _, id := range nodes[1:] {
					c.Join(id, nodes[0])
				}
				c.WaitReady()
				slow := c.beginSlowEvents(3)
				for round := range 8 {
					owner := c.OwnerOf(0)
					c.silenceUntilTakeOver(owner)
					c.WaitServed()
					if round < len(nodes)-2 { // so that each node gets the events, and not only two in turn
						c.OK(owner, "node", "drain", owner)
					}
					if b := c.Bot(); b.DeadLetters > 0 || b.Unacked != len(slow) {
						t.Fatalf("%d dead letters, and %d events are left", b.DeadLetters, b.Unacked)
					}
				}
				begun := time.Now()
				c.Sim.Ping()
				c.WaitAnswered()
				c.AtMost("an answer beside the slow handlers", time.Since(begun), 1200*time.Millisecond)
				c.awaitSlowAnswers(slow)
				c.Unharmed()
			})
		})
	}
}

// beginSlowEvents has users ask for slow handlers, in other guilds of shard 0 than that of Say.
func (c *cluster) beginSlowEvents(n int) (messages []*sim.Said) {
	c.T.Helper()
	guilds := slices.DeleteFunc(c.Sim.GuildIDs(), func(guild sim.ID) bool { return c.GuildShard(guild) != 0 })
	for _, guild := range guilds[len(guilds)-n:] {
		m, err := c.Sim.Say(sim.Say{Guild: guild, Content: "!slow"})
		c.Must(err)
		messages = append(messages, m)
	}
	wait.Until(c.T, "the slow events are committed", func() bool { return c.Bot().Unacked == n })
	return messages
}

func (c *cluster) awaitSlowAnswers(messages []*sim.Said) {
	c.T.Helper()
	for _, m := range messages {
		c.Answered(m, "done slowly")
	}
}

// restartUntilDeadLetter starts each node again that ends, and returns how many have ended.
func (c *cluster) restartUntilDeadLetter() (deaths int) {
	c.T.Helper()
	wait.For(c.T, "an event is a dead letter", func() error {
		deaths += c.restartEndedNodes()
		for _, id := range c.Alive() {
			if st, err := c.StatusAt(id); err == nil && len(st.Bots) == 1 && st.Bots[0].DeadLetters > 0 {
				return nil
			}
		}
		return wait.ErrNotYet
	})
	return deaths
}

// restartEndedNodes starts the nodes whose processes have ended, and returns how many those are.
func (c *cluster) restartEndedNodes() (ended int) {
	c.T.Helper()
	for _, n := range c.Nodes {
		if !n.Proc.Alive() {
			ended++
			c.Launch(n)
		}
	}
	return ended
}
