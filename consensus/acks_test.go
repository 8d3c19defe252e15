package consensus

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestVerifyTakesNoOldAnswer: what followers said to heartbeats that were sent before a call doesn't verify a leader
// that has lost them since.
func TestVerifyTakesNoOldAnswer(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, func(o *Options) { o.Timeouts.Pace = 0 })
		l := c.Leader()
		release := c.Break(nil, []*testNode{l}, memnet.Link{Cut: true})
		time.Sleep(Fast().Heartbeat / 4) // each follower has answered a heartbeat
		c.Break([]*testNode{l}, nil, memnet.Link{Cut: true})
		verified := make(chan error, 1)
		go func() { verified <- l.Verify(t.Context()) }()
		synctest.Wait()
		release()
		if err := <-verified; err == nil {
			t.Error("a leader without a quorum was verified")
		}
	})
}

// TestVerifyWaitsForASlowVoter: a non-voter's answer neither verifies a leader nor makes it spin, which would stop the
// virtual clock.
func TestVerifyWaitsForASlowVoter(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 2, nil)
		l, voter := c.Leader(), c.Follower()
		n := c.Start("n9")
		must(t, l.AddNonvoter(c.Context(), n.id, n.addr))
		time.Sleep(time.Second)
		const delay = 20 * time.Millisecond
		c.Break([]*testNode{voter}, nil, memnet.Link{Delay: delay})
		begun := time.Now()
		must(t, l.Verify(t.Context()))
		if took := time.Since(begun); took < delay || took > 3*delay {
			t.Errorf("verified after %v, with a voter that is %v away", took, delay)
		}
	})
}

// TestVerifyTermOfALeaderElectedAgain: who leads again has not led since.
func TestVerifyTermOfALeaderElectedAgain(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		l := c.Leader()
		term, _ := l.Established()
		must(t, l.VerifyTerm(t.Context(), term))
		for _, to := range []string{"", l.id} {
			must(t, c.Leader().TransferLeadership(t.Context(), to))
			if to == l.id {
				wait.Until(t, "the leader is back", func() bool { return c.Leader() == l })
			} else {
				wait.Until(t, "another leader", func() bool { return c.Leader() != l })
			}
		}
		if err := l.VerifyTerm(t.Context(), term); !errors.Is(err, ErrNotLeader) {
			t.Errorf("it has led since term %d: %v", term, err)
		}
		if err := l.Verify(t.Context()); err != nil {
			t.Error(err)
		}
	})
}
