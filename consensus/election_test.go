package consensus

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestFastElection kills the leader without a farewell.
func TestFastElection(t *testing.T) {
	for _, tc := range []struct {
		name          string
		nodes, rounds int
		disk          bool
	}{{"three in memory", 3, 10, false}, {"five in memory", 5, 4, false}, {"three on disk", 3, 4, true}} {
		for range tc.rounds {
			simtest.Sub(t, tc.name, func(t *testing.T) {
				var tune func(*Options)
				if tc.disk {
					tune = onDisk(simtest.Dir(t), nil)
				}
				c := newCluster(t, tc.nodes, tune)
				c.WaitApplied(c.commit("a 1"))
				c.propose(c.failOver(c.Leader()), "b 2")
				c.EnsureSame()
			})
		}
	}
}

func TestNoElectionWithoutAMajority(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		l := c.Leader()
		term := l.Term()
		c.Follower().LeaderLinkDead(l.id) // one node of three believes it
		for range 20 {
			c.propose(l, "a 1")
			time.Sleep(drainMost)
		}
		if l.Term() != term || !l.IsLeader() {
			t.Error("one lost link deposed a healthy leader")
		}
	})
}

// TestDeathOutlivesTheRestart: a leader that died no longer leads its term, also if its process is back at once.
func TestDeathOutlivesTheRestart(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		l := c.Leader()
		c.Kill(l, false)
		for _, n := range c.Live() {
			n.LeaderLinkDead(l.id)
			n.NodeAlive(l.id)
		}
		c.electedAtOnce(l)
	})
}

// A node that believed its leader dead and was put right doesn't mislead the
// election that follows when the leader does die in that term.
func TestLossTakenBackSplitsNoVote(t *testing.T) {
	for range 5 {
		simtest.Sub(t, "round", func(t *testing.T) {
			c := newCluster(t, 3, nil)
			old := c.Leader()
			mistaken := c.Node("n3") // it wins ties: it would stand rightly, and the other on an old report
			mistaken.LeaderLinkDead(old.id)
			c.propose(old, "a 1")
			mistaken.NodeAlive(old.id)
			for range 20 {
				c.WaitApplied(c.propose(old, "b 2"))
			}
			c.failOver(old)
		})
	}
}

func TestNonVoterNeverFires(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		l := c.Leader()
		n := c.Start("n9")
		ctx := c.Context()
		must(t, l.AddNonvoter(ctx, n.id, n.addr))
		must(t, n.WaitApplied(ctx, l.CommitIndex()))
		if c.failOver(l) == n {
			t.Error("a non-voter leads")
		}
		if got := n.raft.State(); got != raft.Follower {
			t.Errorf("the non-voter is %s", got)
		}
		c.EnsureSame()
	})
}

func TestHandleElectionRefuses(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		n := c.Leader()
		if _, err := n.HandleElection("a", []byte("nonsense")); err == nil {
			t.Error("nonsense was accepted")
		}
		if _, err := n.HandleElection("a", rep("b", 1, 1).encode()); err == nil {
			t.Error("a report in another's name was accepted")
		}
	})
}

// TestLoadSplitsNoVote kills leaders that are in the middle of appends: what
// they sent reaches one follower later than the other, and neither may judge
// by a log that still grows.
func TestLoadSplitsNoVote(t *testing.T) {
	for range 6 {
		simtest.Sub(t, "round", func(t *testing.T) {
			c := newCluster(t, 3, onDisk(simtest.Dir(t), nil))
			old := c.Leader()
			entry := []byte("k " + strings.Repeat("x", 20_000))
			var load sync.WaitGroup
			defer load.Wait()
			for range 32 {
				load.Go(func() {
					for !c.Dead(old) {
						<-old.Propose(entry).Done()
					}
				})
			}
			for range 3 {
				c.WaitApplied(c.propose(old, "a 1"))
			}
			c.failOver(old)
		})
	}
}

// TestSlowAppendSplitsNoVote: the dead leader's last entry reached one voter only, whose disk takes longer than the
// drain. If that voter reported its log without the entry, the other would stand and be refused.
func TestSlowAppendSplitsNoVote(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		old := c.Leader()
		c.WaitApplied(c.propose(old, "a 1"))
		term := old.Term()
		ahead, winsTies := c.Node("n2"), c.Node("n3")

		c.Break([]*testNode{old}, []*testNode{winsTies}, memnet.Link{Cut: true})
		release := ahead.disk.hangs()
		old.Propose([]byte("a 2"))
		synctest.Wait()
		c.Kill(old, true)
		time.AfterFunc(4*drainMost, release)

		if l := c.Leader(); l != ahead || l.Term() != term+1 {
			t.Errorf("%s leads in term %d, want %s in %d", l.id, l.Term(), ahead.id, term+1)
		}
	})
}

// TestMistakeLeavesNoStalePosition: a voter that believed its leader dead told
// where its log was then. Should the leader die later in that term, nobody may
// judge the voter by what it told: it tells where its log is now, or nothing.
func TestMistakeLeavesNoStalePosition(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		old, mistaken := c.Leader(), c.Follower()
		mistaken.LeaderLinkDead(old.id)
		mistaken.NodeAlive(old.id)
		wait.Until(t, "the mistaken voter has told where its log is", func() bool {
			_, told := mistaken.elector.ownReport(old.id, old.Term())
			return told
		})
		c.WaitApplied(c.propose(old, "a 1"))
		if rep, told := mistaken.elector.ownReport(old.id, old.Term()); told && mistaken.elector.logChanged(rep) {
			t.Errorf("it still tells %+v", rep)
		}
		wait.Until(t, "it has told where its log is now", func() bool {
			rep, told := mistaken.elector.ownReport(old.id, old.Term())
			return told && !mistaken.elector.logChanged(rep)
		})
		if !old.IsLeader() || old.Term() != c.Leader().Term() {
			t.Error("the mistake has deposed a healthy leader")
		}
	})
}
