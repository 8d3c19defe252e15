//go:build unix

package integration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// older returns the stock program as it was at a commit.
func older(t *testing.T, commit string) string {
	t.Helper()
	return testproc.Older(t, "../..", commit)
}

// present is the program's path that stands for today's version.
const present = ""

// startAs starts a new node with a program.
func (c *cluster) startAs(path, id string, args ...string) {
	c.T.Helper()
	c.New(id, append(args, "--builtin", "ping")...).Program.Path = path
	c.Restart(id)
}

// rulesAt is the number of the rules that a node has in force.
func (c *cluster) rulesAt(id string) uint64 {
	c.T.Helper()
	st, err := c.StatusAt(id)
	c.Must(err)
	return st.Rules
}

// waitKnownRules waits until every node has the rules of this version in force.
func (c *cluster) waitKnownRules() {
	c.T.Helper()
	wait.For(c.T, "the rules of this version are in force", func() error {
		for id := range c.Nodes {
			if n := c.rulesAt(id); n != fsm.KnownRules {
				return fmt.Errorf("%s has rules %d", id, n)
			}
		}
		return nil
	})
}

// replaceStopped stops all nodes, and then starts them with the present program.
func (c *cluster) replaceStopped() {
	c.T.Helper()
	ids := c.Alive()
	for _, id := range ids {
		c.Term(id)
	}
	c.Program.Path = present
	for _, id := range ids {
		c.Nodes[id].Program.Path = present
		c.Restart(id)
	}
	c.WaitReady()
}

// TestUpgradeFromBeforeTheLastRelease: a node that is upgraded alone names the step, and leaves the bot to the older
// nodes. All three start once they have been stopped, although they hold rules that this version can't keep.
func TestUpgradeFromBeforeTheLastRelease(t *testing.T) {
	t.Parallel()
	c := newCluster(t, testcluster.Options(3))
	c.Program.Path = older(t, releaseBeforeLast.commit)
	c.Env = []string{fmt.Sprint("BOTNODE_HOLD_RULES=", releaseBeforeLast.rules)}
	c.Three()
	c.OK("joe", "kv", "put", "a", "1")

	c.Term("robert")
	c.Nodes["robert"].Program.Path = present
	c.Restart("robert")
	wait.For(t, "the upgraded node names the step", func() error {
		st, err := c.StatusAt("robert")
		return wait.That(strings.Contains(fmt.Sprint(st.Problems), "or stop all nodes"), "%+v, %v", st.Problems, err)
	})
	c.Answers(10)
	if rules := c.rulesAt("joe"); rules != releaseBeforeLast.rules {
		t.Errorf("rules %d are in force beside the older nodes", rules)
	}

	c.replaceStopped()
	c.rulesAreHeld(fsm.OldestRules)
	c.Wants("the notes", 0, 0, fmt.Sprint(c.Status().Notes), "rules_hold_too_old")
	c.KeyIs("a", "1")
	c.Answers(10)
	c.OK("joe", "upgrade", "finalize")
	c.waitKnownRules()
	c.SameDigests()
}
