package consensus

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestSilentLeader: the voters elect without raft's timer, and the winner learns a time that is no earlier than the old
// leader's last check, and no later than the election.
func TestSilentLeader(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, func(o *Options) {
			o.Timeouts.Heartbeat, o.Timeouts.Election, o.Timeouts.Lease = time.Hour, time.Hour, time.Hour
		})
		old := c.Leader()
		c.WaitApplied(c.propose(old, "a 1"))
		time.Sleep(time.Millisecond)
		checked := time.Now()
		must(t, old.Verify(t.Context()))
		c.Partition(old)
		next := c.Leader()
		elected := time.Now()
		// The silent leader's connections stay open, so the wait for their drain runs out.
		if late := elected.Sub(checked) - Fast().Silence - drainMost; late < 0 || late > noticeSkew {
			t.Errorf("elected after a silence of %v", elected.Sub(checked))
		}
		ended, err := next.EarlierTermsEnded(t.Context(), next.Term())
		must(t, err)
		if ended.Before(checked) || ended.After(elected) {
			t.Errorf("the old term ended %v after its last check, and %v before the election",
				ended.Sub(checked), elected.Sub(ended))
		}
	})
}

// TestEarlierTermsEndedAsksAMajority: the old leader may have reached only the other follower in the end.
func TestEarlierTermsEndedAsksAMajority(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		l := c.Leader()
		must(t, l.TransferLeadership(t.Context(), ""))
		wait.Until(t, "another leader", func() bool { return c.Leader() != l })
		l = c.Leader()
		term, _ := l.Established()
		c.EnsureSame()
		time.Sleep(time.Millisecond)
		late := time.Now()
		for _, n := range c.Others(l) {
			n.wire.support.note(term - 1)
		}
		if ended, err := l.EarlierTermsEnded(t.Context(), term); err != nil || ended.Before(late) {
			t.Errorf("%v too early: %v", late.Sub(ended), err)
		}
		if _, err := c.Follower().answerSupport([]byte{100}); !errors.Is(err, errEarlierTerm) {
			t.Errorf("a voter that may still support an earlier leader answers: %v", err)
		}
		c.Partition(l)
		if _, err := l.EarlierTermsEnded(t.Context(), term); err == nil {
			t.Error("the leader answers alone")
		}
	})
}

// TestVouched: one voter's word spares the check only where it makes a majority, and only for the present term.
func TestVouched(t *testing.T) {
	for voters, want := range map[int]bool{3: true, 4: false} {
		simtest.Sub(t, fmt.Sprint(voters, " voters"), func(t *testing.T) {
			c := newCluster(t, voters, nil)
			l, f := c.Leader(), c.Follower()
			term := l.Term()
			must(t, l.Verify(t.Context()))
			synctest.Wait()
			if !f.Vouch(term) || f.Vouch(term-1) {
				t.Error("a follower vouches for its term, and for no other")
			}
			if got := l.Vouched(f.id, term); got != want {
				t.Errorf("of %d voters: %v", voters, got)
			}
			if l.Vouched(f.id, term-1) || l.Vouched(l.id, term) || l.Vouched("stranger", term) {
				t.Error("another term, or no second voter, will do")
			}
		})
	}
}

// TestSparedHeartbeatsVerifyNothing: raft takes a heartbeat that wasn't sent for accepted.
func TestSparedHeartbeatsVerifyNothing(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		l := c.Leader()
		must(t, l.Verify(t.Context()))
		c.Partition(l)
		time.Sleep(time.Millisecond) // well within the pace
		if err := l.Verify(t.Context()); err == nil {
			t.Error("a leader without a quorum was verified")
		}
	})
}

func TestLeadsAlone(t *testing.T) {
	for voters, want := range map[int]bool{1: true, 2: false, 3: false} {
		simtest.Sub(t, fmt.Sprint(voters, " voters"), func(t *testing.T) {
			l := newCluster(t, voters, nil).Leader()
			must(t, l.Barrier(t.Context()))
			synctest.Wait()
			if got := l.LeadsAlone(); got != want {
				t.Errorf("LeadsAlone is %t", got)
			}
		})
	}
}
