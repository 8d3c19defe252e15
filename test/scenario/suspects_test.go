//go:build unix

package scenario

import (
	"slices"
	"testing"
	"time"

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
		for _, n := range c.Nodes {
			if !n.Proc.Alive() {
				deaths++
				c.Launch(n)
			}
		}
		for _, id := range c.Alive() {
			if st, err := c.StatusAt(id); err == nil && len(st.Bots) == 1 && st.Bots[0].DeadLetters > 0 {
				return nil
			}
		}
		return wait.ErrNotYet
	})
	return deaths
}
