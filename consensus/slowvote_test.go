package consensus

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// Two nodes of three are left, and only one of them has the last entry. A vote is two writes: at a second each it
// outlasts an election, and at four seconds also a request.
func TestElectionWithASlowDisk(t *testing.T) {
	for _, slow := range []string{"candidate", "voter", "both"} {
		for _, write := range []time.Duration{time.Second, 4 * time.Second} {
			simtest.Sub(t, fmt.Sprint(slow, " ", write), func(t *testing.T) {
				c := withSlowDisks(t, 3, nil)
				old := c.Leader()
				// Raft asks the voters in their order, so the first one writes its own vote before it asks another.
				left := slices.DeleteFunc(slices.Clone(old.Servers()), func(s Server) bool { return s.ID == old.id })
				candidate, voter := c.Node(left[0].ID), c.Node(left[1].ID)
				c.Kill(voter, true)
				c.commit("a 1")
				c.Kill(old, true)
				c.Start(voter.id)
				if slow != "voter" {
					c.voteDelays.Store(candidate.id, write)
				}
				if slow != "candidate" {
					c.voteDelays.Store(voter.id, write)
				}
				must(t, wait.Try(30*write, func() error {
					return wait.That(candidate.IsLeader(), "no leader in term %d", candidate.Term())
				}))
				c.commit("b 1")
			})
		}
	}
}
