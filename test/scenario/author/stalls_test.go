package author

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// stall is how long the nodes are without a majority: twice as long as Discord waits for an answer.
const stall = 6 * time.Second

// machines are the numbers of the three nodes in the network.
var machines = []int{0, 1, 2}

func works(d time.Duration) func(*botnode.Interaction) error {
	return func(i *botnode.Interaction) error { return pause.For(i, d) }
}

// startApart starts three nodes whose commits take some time, and gives the shard to the leader or to a follower.
func startApart(t *testing.T, bot func() *botnode.Bot, leaderOwns bool) *cluster {
	c := start(t, bot, setup{nodes: 3})
	owner, _ := c.leader()
	if !leaderOwns {
		owner = c.nodesBut(owner)[0]
	}
	must(t, c.Move(c.ctx, 0, owner))
	c.Net().Break(memnet.Fault{From: machines, To: machines, Link: memnet.Link{Delay: 15 * time.Millisecond}})
	c.settle()
	return c
}

func (c *cluster) nodesBut(ids ...string) []string {
	return slices.DeleteFunc(c.Living(), func(id string) bool { return slices.Contains(ids, id) })
}

// cutNodes cuts all nodes off each other. They still reach Discord.
func (c *cluster) cutNodes() (heal func()) {
	return c.Net().Break(memnet.Fault{From: machines, To: machines, Link: memnet.Link{Cut: true}})
}

// payDuring runs a command every 10 ms, from a while before a fault until the fault is under way. So the fault meets a
// command in each stage of its run, its commit and its announcement.
func (c *cluster) payDuring(before time.Duration, fault func()) {
	var users sync.WaitGroup
	users.Go(func() {
		for range (before + 300*time.Millisecond) / (10 * time.Millisecond) {
			if _, err := c.sim.Interact(payments[0]); err != nil {
				c.t.Error(err)
			}
			_ = pause.For(c.ctx, 10*time.Millisecond) // on the virtual clock
		}
	})
	c.pass(before)
	fault()
	users.Wait()
}

// wantPaidAsAnswered checks that the commands which have committed are those that haven't failed, and that each of them
// shows one answer.
func (c *cluster) wantPaidAsAnswered() {
	c.t.Helper()
	c.pass(stall)
	c.settle()
	shown := map[sim.ID]int{}
	for _, p := range c.sim.Ledger().Posted() {
		if p.Content == "paid" {
			shown[p.Interaction]++
		}
	}
	answered := 0
	for _, x := range c.sim.Ledger().Interactions() {
		if !x.Acked {
			continue
		}
		answered++
		if shown[x.ID] != 1 {
			c.t.Errorf("a command shows %d answers", shown[x.ID])
		}
	}
	c.t.Logf("%d of %d commands were answered", answered, len(c.sim.Ledger().Interactions()))
	c.wantCount("paid", answered)
}

func TestNoFailedCommandCommitsWhenTheMajorityStalls(t *testing.T) {
	for _, work := range []time.Duration{0, 1200 * time.Millisecond} { // the second outlasts its node's freshness
		for _, leaderOwns := range []bool{true, false} {
			simtest.Sub(t, fmt.Sprint("work ", work, ", on the leader: ", leaderOwns), func(t *testing.T) {
				c := startApart(t, payBot(works(work), botnode.InOrder(botnode.Unordered)), leaderOwns)
				c.payDuring(work+300*time.Millisecond, func() {
					defer c.cutNodes()()
					c.pass(stall)
				})
				c.wantPaidAsAnswered()
			})
		}
	}
}

func TestNoFailedCommandCommitsInADeployWithAHostDown(t *testing.T) {
	for _, leaderOwns := range []bool{true, false} {
		for _, stopsOwner := range []bool{true, false} {
			name := fmt.Sprint("on the leader: ", leaderOwns, ", its node stops: ", stopsOwner)
			simtest.Sub(t, name, func(t *testing.T) {
				c := startApart(t, payBot(atOnce), leaderOwns)
				leader, _ := c.leader()
				stopping := c.firstOwner()
				c.Kill(c.nodesBut(leader, stopping)[0])
				if !stopsOwner {
					stopping = c.nodesBut(stopping)[0]
				}
				c.pass(stall)
				c.payDuring(300*time.Millisecond, func() {
					must(t, c.Stop(c.ctx, stopping))
					c.pass(stall)
					must(t, c.Restart(c.ctx, stopping))
				})
				c.wantPaidAsAnswered()
			})
		}
	}
}

// TestAHealthyCommandTakesOneRequest also has answers that are still on their way when a deferral would be due.
func TestAHealthyCommandTakesOneRequest(t *testing.T) {
	for _, work := range []time.Duration{0, 900 * time.Millisecond} {
		simtest.Sub(t, fmt.Sprint("work ", work), func(t *testing.T) {
			c := startApart(t, payBot(works(work), botnode.InOrder(botnode.Unordered)), false)
			c.inject(sim.Fault{Kind: "rest_delay", MS: 400})
			c.payEachWay()
			c.pass(stall)
			c.wantPaid(len(payments))
			requests := slices.DeleteFunc(c.sim.Ledger().Requests(), func(r sim.Request) bool {
				return !strings.Contains(r.Path, "/interactions/") && !strings.Contains(r.Path, "/webhooks/")
			})
			if len(requests) != len(payments) {
				t.Errorf("%d commands took the requests %+v", len(payments), requests)
			}
		})
	}
}

func TestACommandThatRunsDuringAStallIsAnsweredAfterIt(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := startApart(t, func() *botnode.Bot {
			b := botnode.New()
			botnode.Slash(b, "pay", "x", func(i *botnode.Interaction, _ struct{}) error {
				if err := cmp.Or(pause.For(i, 2500*time.Millisecond), i.KV().Add("paid", 1)); err != nil {
					return err
				}
				return i.Reply("paid")
			})
			return b
		}, false)
		c.interact(payments[0])
		c.pass(400 * time.Millisecond)
		heal := c.cutNodes()
		c.pass(stall)
		heal()
		c.wantPaidAsAnswered()
		c.wantPaid(1)
	})
}

// TestAnAnswerThatFailsIsDeferred has a node lose its leader while it waits to send an answer again.
func TestAnAnswerThatFailsIsDeferred(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := startApart(t, payBot(atOnce), false)
		c.interact(payments[0]) // the node learns Discord's time
		c.wantPaid(1)
		c.inject(sim.Fault{Kind: "rest_delay", MS: 1500})
		c.inject(sim.Fault{Kind: "rest_error", Bucket: "interactions.callback", Count: 1})
		c.interact(payments[0])
		c.pass(400 * time.Millisecond)
		c.inject(sim.Fault{Kind: "rest_delay"})
		heal := c.cutNodes()
		c.pass(stall)
		heal()
		c.wantPaidAsAnswered()
		c.wantPaid(2)
	})
}

// TestAStoppingNodeSendsTheDeferralsThatItOwes has the node end before those are due, with a commit that its leader
// has and it hasn't heard of.
func TestAStoppingNodeSendsTheDeferralsThatItOwes(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var c *cluster
		var once sync.Once
		heal := make(chan func(), 1)
		c = startApart(t, payBot(func(*botnode.Interaction) error {
			own := []int{slices.Index(c.Nodes(), c.firstOwner())}
			deafness := memnet.Fault{From: machines, To: own, Link: memnet.Link{Cut: true}}
			once.Do(func() { heal <- c.Net().Break(deafness) })
			return nil
		}), false)
		owner := c.firstOwner()
		leader, _ := c.leader()
		c.Kill(c.nodesBut(leader, owner)[0])
		c.interact(payments[0])
		c.pass(200 * time.Millisecond)
		ended, cancel := context.WithCancel(c.ctx)
		cancel()
		_ = c.Stop(ended, owner) // it reports that the hand-over was cut short
		c.pass(stall)
		(<-heal)()
		must(t, c.Restart(c.ctx, owner))
		c.wantPaidAsAnswered()
		c.wantPaid(1)
	})
}

// The handler returns in time, while its deferral is on its way.
func TestNoFailedCommandCommitsWhenItsDeferralIsLate(t *testing.T) {
	for name, fault := range map[string]sim.Fault{
		"delay": {Kind: "rest_delay", MS: 1500},
		"hang":  {Kind: "rest_hang", Bucket: "interactions.callback", Count: 1},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			c := startApart(t, payBot(works(2100*time.Millisecond)), false)
			c.interact(payments[0])
			c.wantPaid(1)
			c.interact(payments[0])
			c.inject(fault)
			c.pass(2050 * time.Millisecond)
			c.inject(sim.Fault{Kind: "rest_delay"})
			c.pass(15 * time.Second)
			c.wantPaidAsAnswered()
		})
	}
}
