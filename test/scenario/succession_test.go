//go:build unix

package scenario

import (
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestSessionsSucceedEachOther has each shard begin a new session under load, while Discord tells
// the sessions what happens up to 3 s apart; and once more with kill -9 of the owner in the
// middle. No ping is lost or answered twice, and the caches are as Discord's truth.
func TestSessionsSucceedEachOther(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: TestBotGetsMoreShards also replaces sessions under load and kills")
	}
	run(t, func(t *testing.T) {
		o := testcluster.Options(3)
		o.SessionLag, o.ReplayBuffer = 3*time.Second, -1
		c := newCluster(t, o)
		c.Three("--intents", "all")
		changes := c.Sim.StartLoad(sim.Load{Kind: "mixed", Rate: 50})
		begun := time.Now()
		c.While(func() {
			var renewals sync.WaitGroup
			leader := c.Leader()
			for shard := range 3 {
				renewals.Go(func() {
					if res := c.CLI(leader, "shard", "renew", strconv.Itoa(shard)); res.Code != 0 {
						t.Errorf("shard %d: %+v", shard, res)
					}
				})
			}
			renewals.Wait()
		})
		took := time.Since(begun)
		if gaps, n := c.Bot().Gaps, c.Sim.Ledger().Summary().Identifies; gaps != 0 || n != 6 {
			t.Errorf("%d gaps, %d IDENTIFYs", gaps, n)
		}
		victim := c.OwnerOf(0)
		asked := c.Other(victim)
		from := c.Sim.Ledger().Summary().Identifies
		c.While(func() {
			renewed := make(chan struct{})
			go func() {
				defer close(renewed)
				_ = c.CLI(asked, "shard", "renew", "0")
			}()
			wait.For(t, "the new session", func() error {
				n := c.Sim.Ledger().Summary().Identifies
				return wait.That(n > from, "%d IDENTIFYs", n)
			})
			c.Kill9(victim)
			<-renewed
		})
		c.Restart(victim)
		c.Must(changes.Stop())
		c.wholeWith(3)
		s := c.Sim.Ledger().Summary()
		t.Logf("FIGURE succession: %d pings, 0 lost, 0 doubled; three new sessions took over within %v; %d IDENTIFYs",
			s.Sent, took.Round(time.Second), s.Identifies)
	})
}

// wholeWith waits until so many sessions are left, and compares what has become of the pings, the
// caches and the nodes.
func (c *cluster) wholeWith(sessions int) {
	c.T.Helper()
	c.WaitReady()
	wait.For(c.T, "the old sessions are over", func() error {
		connected := 0
		for _, s := range c.Sim.LiveSessions() {
			if s.Connected {
				connected++
			}
		}
		return wait.That(connected == sessions, "%d sessions are connected", connected)
	})
	s := c.Sim.Ledger().Summary()
	if gaps := c.Bot().Gaps; gaps != 0 || len(s.Unanswered)+len(s.Duplicated) > 0 {
		c.T.Errorf("%d gaps, %+v", gaps, c.Summary())
	}
	c.WaitRead()
	c.SameDigests()
	for _, g := range c.Sim.GuildIDs()[:10] {
		c.SameAsTruth(c.Leader(), g)
	}
}
