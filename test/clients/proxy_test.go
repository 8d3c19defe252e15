//go:build clients

package clients

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/wait"
)

// rate is the load of each client, in pings a second.
const rate = 50

// size is the long form's or the short form's number.
func size(long, short int) int {
	if *full {
		return long
	}
	return short
}

// at is the environment of a bot that uses a proxy.
func (c *cluster) at(proxy string) []string {
	return []string{"API=http://" + proxy + "/api", "TOKEN=" + c.key}
}

// crew starts a bot of every library that can run here.
func (c *cluster) crew(t *testing.T, proxy string) (crew []*client) {
	c.T.Helper()
	var mu sync.Mutex // guards crew
	t.Run("start", func(t *testing.T) {
		for _, l := range libraries {
			t.Run(l.name, func(t *testing.T) {
				t.Parallel()
				cl := launch(t, l, c.Dir, append(c.at(proxy), "GATEWAY=ws://"+proxy, "TAG="+l.name)...)
				mu.Lock()
				defer mu.Unlock()
				crew = append(crew, cl)
			})
		}
	})
	if c.T.Failed() || len(crew) == 0 {
		c.T.FailNow()
	}
	c.T.Cleanup(func() {
		for _, cl := range crew {
			cl.proc.Close()
			if c.T.Failed() {
				t := cl.tally()
				c.T.Logf("%s: %v", cl.name, &t)
			}
		}
	})
	for _, cl := range crew {
		wait.For(t, "a client has all guilds", func() error { return cl.hasGuilds(len(c.Sim.GuildIDs())) })
	}
	return crew
}

// TestAtTheProxy lets the clients live on a cluster with one address.
func TestAtTheProxy(t *testing.T) {
	if !*full { // the long form's figures need the machine to themselves
		t.Parallel()
	}
	c := trio(t, true)
	crew, b := c.crew(t, c.public.addr()), newBook(c.Sim)
	c.round(b, crew, "nothing happens", size(1000, 200), func() {})
	c.commands(crew)
	for _, cl := range crew {
		c.upload(t, cl)
	}
	for range size(3, 1) {
		c.round(b, crew, "kill -9 of the node that the clients are connected to", size(400, 200), func() {
			c.kill(c.front())
		})
		c.commands(crew) // at another node, without a key: docs/proxy.md
		c.WaitReady()
		c.leadBehind()
		c.round(b, crew, "kill -9 of the leader", size(400, 200), func() { c.kill(c.Leader()) })
		c.WaitReady()
		leader := c.leadBehind()
		c.round(b, crew, "kill -9 of the owner of a shard", size(400, 200), func() {
			c.kill(c.Other(leader, c.front()))
		})
		c.WaitReady()
	}
	c.disband(crew)
}

// disband ends the clients, and asserts that the bot itself has lost nothing.
func (c *cluster) disband(crew []*client) {
	c.T.Helper()
	var wg sync.WaitGroup
	for _, cl := range crew {
		wg.Go(func() { cl.end(c.T) })
	}
	wg.Wait()
	for _, bot := range c.Status().Bots {
		if bot.DeadLetters > 0 || bot.Gaps > 0 {
			c.T.Errorf("bot %s: %d dead letters, %d gaps", bot.Name, bot.DeadLetters, bot.Gaps)
		}
	}
}

// commands lets a user run each client's slash command.
func (c *cluster) commands(crew []*client) {
	c.T.Helper()
	for _, cl := range crew {
		answersCommand(c.Cluster, cl.name)
	}
}

// round is a stretch of load in which something happens: no ping is lost, none
// is answered twice, no session begins anew, here or at Discord.
func (c *cluster) round(b *book, crew []*client, what string, n int, during func()) {
	c.T.Helper()
	before := map[string]tally{}
	for _, cl := range crew {
		before[cl.name] = cl.tally()
	}
	from := maps.Clone(b.n)
	c.load(b, crew, n, rate, during)
	for _, cl := range crew {
		was, is := before[cl.name], cl.tally()
		if is.identified != was.identified {
			c.T.Errorf("%s: %s began %d sessions anew", what, cl.name, is.identified-was.identified)
		}
		if len(is.failed) > 0 {
			c.T.Errorf("%s: %s gave up %q", what, cl.name, is.failed)
		}
		c.report(b, cl, what, from[cl.name], was, is)
	}
	if s := c.Sim.Ledger().Summary(); s.Identifies != upstream {
		c.T.Errorf("%s: %d IDENTIFYs at Discord for %d shards", what, s.Identifies, upstream)
	}
}

// report judges the pings of one client from number from on, and prints figures.
func (c *cluster) report(b *book, cl *client, what string, from int, was, is tally) {
	c.T.Helper()
	var silence, last time.Duration
	var start time.Time
	var firsts, waits []time.Duration
	got, hidden := 0, 0
	for i := from; i < b.n[cl.name]; i++ {
		x := fmt.Sprintf("%s-%d", cl.name, i)
		a := b.asks[x]
		if a.visible != 1 {
			c.T.Errorf("%s: ping %s has %d answers", what, x, a.visible)
		}
		if is.got[x] > 1 {
			c.T.Errorf("%s: %s received %s %d times", what, cl.name, x, is.got[x])
		}
		if start.IsZero() {
			start = a.at
		}
		got, hidden = got+min(1, is.got[x]), hidden+a.hidden
		firsts, waits = append(firsts, a.first.Sub(start)), append(waits, a.first.Sub(a.at))
	}
	slices.Sort(firsts)
	slices.Sort(waits)
	for _, at := range firsts {
		silence, last = max(silence, at-last), at
	}
	c.T.Logf("FIGURE %s: %s: %d pings, %d received, %d answered; "+
		"answers sent again by the client %d, hidden by their nonce %d; "+
		"RESUMEs %d, IDENTIFYs anew %d; ping to answer p50 %v, p99 %v; longest silence %v",
		what, cl.name, len(firsts), got, len(firsts), len(is.repeats)-len(was.repeats), hidden,
		is.resumed-was.resumed, is.identified-was.identified, round(waits[len(waits)/2]), round(waits[len(waits)*99/100]), round(silence))
}

func round(d time.Duration) time.Duration { return d.Round(100 * time.Microsecond) }
