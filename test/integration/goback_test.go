//go:build unix

package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// release is a released commit, and the newest rules that it knows.
type release struct {
	commit string
	rules  uint64
}

// lastRelease is the newest release. Its rules may still be those of the present program.
var lastRelease = release{testproc.LastRelease, 12}

// releaseBeforeLast is the newest release that can't run beside the present program.
var releaseBeforeLast = release{"e190fe84", 11}

// releasesWithDeploys are those that have `botnode deploy`.
var releasesWithDeploys = []release{{"b21134f0", 8}, {"fdcbf547", 9}, {"ed567a7f", 10}, releaseBeforeLast, lastRelease}

// eachRelease runs a test with the program of each release, in parallel.
func eachRelease(t *testing.T, releases []release, test func(t *testing.T, old string, rules uint64)) {
	t.Helper()
	for _, r := range releases {
		t.Run(r.commit, func(t *testing.T) {
			t.Parallel()
			test(t, older(t, r.commit), r.rules)
		})
	}
}

// replace stops a node and starts it with another program, as docs/upgrade.md says.
func (c *cluster) replace(id, bin string) {
	c.T.Helper()
	c.Term(id)
	c.Nodes[id].Program.Path = bin
	c.Restart(id)
	c.WaitReady()
}

// rulesAreHeld asserts that every node says so. A new leader raises the rules before it does anything else,
// so a transfer shows that none does. If this version knows no newer rules, no node may say that any are held.
func (c *cluster) rulesAreHeld(rules uint64) {
	c.T.Helper()
	c.OK("joe", "leader", "transfer", "--to", c.Follower())
	c.WaitReady()
	wantHeld := rules < fsm.KnownRules
	for _, id := range c.Alive() {
		st, err := c.StatusAt(id)
		c.Must(err)
		saysHow := strings.Contains(c.Problem(id, "rules_held").Hint, "finalize")
		if st.Rules != rules || st.RulesHeld != wantHeld || saysHow != wantHeld {
			c.T.Errorf("%s: rules %d, held: %v, problems %+v", id, st.Rules, st.RulesHeld, st.Problems)
		}
	}
}

// waitSnapshots waits until every node has a snapshot on its disk.
func (c *cluster) waitSnapshots() {
	c.T.Helper()
	for id, n := range c.Nodes {
		wait.For(c.T, "a snapshot of "+id, func() error {
			files, err := os.ReadDir(filepath.Join(n.Dir, "snapshots"))
			return wait.That(len(files) > 0, "%v", err)
		})
	}
}

// TestGoBackWhileRulesAreHeld upgrades a cluster of the last release under load, has the present program write
// all that it stores, and goes back under load. No ping is lost or doubled, the two programs agree on
// the digest, and the released one restores the present one's backup.
func TestGoBackWhileRulesAreHeld(t *testing.T) {
	t.Parallel()
	old, rules := older(t, lastRelease.commit), lastRelease.rules
	c := newCluster(t, testcluster.Options(3))
	file := filepath.Join(c.Dir, "held.backup")
	c.Program.Path, c.Env = old, []string{fmt.Sprint("BOTNODE_HOLD_RULES=", rules)}
	c.Secure()
	c.Program.Path = present
	up := c.While(func() {
		for _, id := range c.Alive() {
			c.replace(id, present)
		}
		c.rulesAreHeld(rules)
		c.OK("joe", "kv", "put", "a", "1")
		c.OK("joe", "config", "set", "max_attempts=7")
		c.OK("joe", "client-key", "create", "web")
		c.OK("joe", "tls", "rotate") // each node writes a snapshot under the new secret
		c.waitSnapshots()
		c.OK("mike", "snapshot", "save", file)
		c.OK("joe", "kv", "put", "a", "2") // the log goes on above the snapshots
	})
	c.Program.Path = old
	down := c.While(func() { c.replace("robert", old) })
	c.SameDigests()
	c.While(func() {
		c.replace("mike", old)
		c.replace("joe", old)
	})
	c.Intact()
	c.KeyIs("a", "2")
	t.Logf("longest silence: %s on the way up, %s on the way back", up.Worst, down.Worst)

	c.OK("joe", "snapshot", "restore", "--yes", file)
	c.KeyIs("a", "1")
	c.SameDigests()
}

// TestNoWayBackAfterFinalize: a new cluster with held rules admits the last release. Its rules rise by the
// command, once all nodes are upgraded, and then that release refuses the directory and a new backup.
func TestNoWayBackAfterFinalize(t *testing.T) {
	t.Parallel()
	old := older(t, lastRelease.commit)
	c := newCluster(t, testcluster.Options(1))
	before, after := filepath.Join(c.Dir, "before.backup"), filepath.Join(c.Dir, "after.backup")
	c.Start("joe", "--bootstrap", "--hold-rules", "12") // one node's setting is enough
	c.Start("mike")
	c.startAs(old, "robert")
	c.Join("mike", "joe")
	c.Join("robert", "joe")
	c.WaitReady()
	c.Refused("mike", 1, []string{"supports only data format (rules version) 12", "upgrade all nodes"}, "upgrade",
		"finalize")
	c.replace("robert", present)
	c.rulesAreHeld(lastRelease.rules)
	if st := c.Status(); st.Health != "ok" {
		t.Errorf("health %s: %+v", st.Health, st.Problems)
	}
	c.OK("joe", "snapshot", "save", before)

	c.While(func() { c.OK(c.Follower(), "upgrade", "finalize") })
	c.Unharmed()
	wait.For(t, "the setting is reported as outdated", func() error {
		st, _ := c.StatusAt("mike") // an empty status has no note
		return wait.That(strings.Contains(fmt.Sprint(st.Notes), "--hold-rules 12 on joe"), "%+v", st.Notes)
	})
	if st, _ := c.StatusAt("mike"); st.Rules != fsm.KnownRules || st.RulesHeld {
		t.Errorf("rules %d, held: %v", st.Rules, st.RulesHeld)
	}
	c.Wants("a second finalize", 0, 0, c.OK("mike", "upgrade", "finalize"), "already")
	c.OK("mike", "snapshot", "save", after)

	c.Term("robert")
	c.Program.Path, c.Nodes["robert"].Program.Path = old, old
	if code, log := c.Exits(c.Nodes["robert"]); code == 0 || !strings.Contains(log, "runs an older version") {
		t.Errorf("that release on the directory: exit code %d: %s", code, log)
	}
	c.OK("joe", "snapshot", "inspect", before)
	c.Refused("joe", 2, []string{"older version"}, "snapshot", "inspect", after)

	c.Program.Path = present
	c.Start("anna", "--bootstrap", "--hold-rules", "12")
	c.OK("anna", "wait", "--for", "nodes=1")
	c.Refused("anna", 1, []string{"--hold-rules", "finalize"}, "snapshot", "restore", "--yes", after)
}
