package consensus

import (
	"errors"
	"testing"
	"time"
)

// TestSilentLeader: the voters elect without raft's timer, and the winner learns a time that is no earlier than the old
// leader's last check, and no later than the election.
func TestSilentLeader(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(o *Options) {
		o.Timeouts = Timeouts{Heartbeat: time.Hour, Election: time.Hour, Lease: time.Hour, Silence: 2 * time.Second}
		o.drain = 900 * time.Millisecond // on a starved machine the voters notice the silence far apart
	})
	old := c.Leader()
	c.WaitApplied(c.propose(old, "a 1"))
	checked := time.Now()
	if err := old.Verify(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.Partition(old)
	var (
		next *testNode
		term uint64
	)
	c.eventually("another leader", func() (ok bool) {
		for _, next = range c.live() {
			if term, ok = next.Established(); ok && next != old {
				return true
			}
		}
		return false
	})
	elected := time.Now()
	if took := elected.Sub(checked); took < next.opts.Timeouts.Silence {
		t.Errorf("elected after a silence of %v", took)
	}
	var ended time.Time
	c.eventually("a majority's answer", func() bool {
		var err error
		ended, err = next.EarlierTermsEnded(t.Context(), term)
		return err == nil
	})
	if ended.Before(checked) || ended.After(elected) {
		t.Errorf("the old term ended %v after its last check, and %v before the election",
			ended.Sub(checked), elected.Sub(ended))
	}
}

// TestEarlierTermsEndedAsksAMajority: the old leader may have reached only the other follower in the end.
func TestEarlierTermsEndedAsksAMajority(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(o *Options) { o.Timeouts = slow() })
	l := c.Leader()
	if err := l.TransferLeadership(t.Context(), ""); err != nil {
		t.Fatal(err)
	}
	c.eventually("another leader", func() bool { return c.Leader() != l })
	l = c.Leader()
	term, _ := l.Established()
	late := time.Now()
	for _, n := range c.live() {
		if n != l {
			n.wire.support.note(term - 1)
		}
	}
	c.eventually("a majority's answer", func() bool {
		ended, err := l.EarlierTermsEnded(t.Context(), term)
		if err == nil && ended.Before(late) {
			t.Errorf("%v too early", late.Sub(ended))
		}
		return err == nil
	})
	if _, err := c.follower().answerSupport([]byte{100}); !errors.Is(err, errEarlierTerm) {
		t.Errorf("a voter that may still support an earlier leader answers: %v", err)
	}
	c.Partition(l)
	if _, err := l.EarlierTermsEnded(t.Context(), term); err == nil {
		t.Error("the leader answers alone")
	}
}

// TestVouched: one voter's word spares the check only where it makes a majority, and only for the present term.
func TestVouched(t *testing.T) {
	t.Parallel()
	for voters, want := range map[int]bool{3: true, 4: false} {
		c := newCluster(t, voters, func(o *Options) {
			o.Timeouts = slow()
			o.Timeouts.Pace = time.Minute // the commit timeout keeps up the contact
		})
		l, f := c.Leader(), c.follower()
		term := l.Term()
		if err := l.Verify(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.eventually("the round's end", func() bool { return l.verify.recent(time.Minute) })
		if !f.Vouch(term) || f.Vouch(term-1) {
			t.Error("a follower vouches for its term, and for no other")
		}
		if got := l.Vouched(f.id, term); got != want {
			t.Errorf("of %d voters: %v", voters, got)
		}
		if l.Vouched(f.id, term-1) || l.Vouched(l.id, term) || l.Vouched("stranger", term) {
			t.Error("another term, or no second voter, will do")
		}
	}
}

// TestSparedHeartbeatsVerifyNothing: raft takes a heartbeat that wasn't sent for accepted.
func TestSparedHeartbeatsVerifyNothing(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(o *Options) {
		o.Timeouts = Safe()
		o.Timeouts.Lease, o.Timeouts.Pace = time.Second, time.Minute
	})
	l := c.Leader()
	if err := l.Verify(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.Partition(l)
	if err := l.Verify(t.Context()); err == nil {
		t.Error("a leader without a quorum was verified")
	}
}
