//go:build unix

package scenario

import (
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// boundToJoe returns three nodes on a Discord that resumes a session only at its first address. That is joe's.
func boundToJoe(t *testing.T, shards int) *cluster {
	o := testcluster.FewGuilds(shards)
	o.ResumeNeedsSameAddress = true
	c := newCluster(t, o)
	c.virtualMachines()
	c.Start("joe", "--bootstrap", "--placement", "prefer:joe", "--failback")
	c.WaitServed()
	c.StartAll([]string{"mike", "robert"}, "--join", c.Nodes["joe"].Addr)
	c.WaitPlaced(map[string]int{"joe": shards})
	return c
}

func TestRefusedMoveGoesBack(t *testing.T) {
	run(t, func(t *testing.T) {
		c := boundToJoe(t, 4)
		for _, command := range [][]string{{"shard", "move", "0", "--to", "mike"}, {"takeover", "--to", "robert"}} {
			round := c.While(func() {
				c.Refused("mike", 1, []string{"Discord refuses to resume"}, command...)
				c.WaitPlaced(map[string]int{"joe": 4})
			})
			c.report("a refused "+command[0], 2*time.Second, round)
		}
		c.Intact()
		c.OneSessionEach()
		c.statusMatches("robert", "refused to resume a session of bot simbot on robert")
	})
}

func TestRefusedMoveIsNotTriedAgain(t *testing.T) {
	run(t, func(t *testing.T) {
		c := boundToJoe(t, 1)
		c.OK("joe", "config", "set", "placement=prefer:mike")
		c.statusMatches("joe", "refused to resume")
		c.WaitOwned(0, "joe")
		c.Answers(1)
		resumes := c.Summary().Resumes
		for _, leader := range []string{"mike", "robert"} {
			c.Lead(leader)
			c.idleFor(30 * time.Second)
		}
		if more := c.Summary().Resumes - resumes; more > 0 {
			t.Errorf("%d more RESUMEs", more)
		}
		c.OneSessionEach()
	})
}

func TestShardThatCannotGoBackGetsANewSession(t *testing.T) {
	t.Parallel()
	for name, leave := range map[string]func(*cluster){
		"drain": func(c *cluster) { c.OK("mike", "drain", "joe") },
		"stop":  func(c *cluster) { c.Term("joe") },
		"kill":  func(c *cluster) { c.Kill9("joe") },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(t *testing.T) {
				c := boundToJoe(t, 1)
				c.Refused("mike", 1, []string{"Discord refuses to resume"}, "shard", "move", "0", "--to", "mike")
				c.Answers(1)
				begun := time.Now()
				leave(c)
				wait.Until(t, "the shard identifies", func() bool { return len(c.Sim.Ledger().Identifies()) == 2 })
				t.Logf("FIGURE a new session after %v", time.Since(begun))
				c.AtMost("the wait for a new session", time.Since(begun), 10*time.Second)
				c.WaitServed()
				c.Answers(1)
			})
		})
	}
}

// The first refusals may be those of an outage, after which the session still works.
func TestFirstRefusalsCostNoSession(t *testing.T) {
	run(t, func(t *testing.T) {
		c := boundToJoe(t, 1)
		c.Kill9("joe")
		c.idleFor(30 * time.Second)
		if s := c.Summary(); s.Identifies != 1 || s.Resumes < 8 {
			t.Errorf("%+v", s)
		}
	})
}
