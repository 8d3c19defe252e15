//go:build unix

package integration

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
)

// The release that a cluster can go back to, and its rules.
const (
	heldRelease = "9f61f41f"
	heldRules   = 6
	holdSetting = "BOTNODE_HOLD_RULES=6"
)

// replace stops a node and starts it with another program, as docs/upgrade.md says.
func (c *cluster) replace(id, bin string) {
	c.t.Helper()
	if code := c.Term(id); code != 0 {
		c.t.Errorf("SIGTERM of %s: exit code %d", id, code)
	}
	c.Launch(c.nodes[id], bin)
	c.WaitServing(id)
	c.WaitReady()
}

// problem returns the problem with a code in a node's status, or the zero value.
func (c *cluster) problem(id, code string) api.Problem {
	c.t.Helper()
	st, err := c.Status(id)
	must(c.t, err)
	if i := slices.IndexFunc(st.Problems, func(p api.Problem) bool { return p.Code == code }); i >= 0 {
		return st.Problems[i]
	}
	return api.Problem{}
}

// rulesAreHeld asserts that every node says so. A new leader raises the rules before it does anything else,
// so a transfer shows that none does.
func (c *cluster) rulesAreHeld() {
	c.t.Helper()
	c.OK("joe", "leader", "transfer", "--to", c.follower())
	c.WaitReady()
	for _, id := range c.alive() {
		st, err := c.Status(id)
		must(c.t, err)
		if st.Rules != heldRules || !st.RulesHeld || !strings.Contains(c.problem(id, "rules_held").Hint, "finalize") {
			c.t.Errorf("%s: rules %d, held: %v, problems %+v", id, st.Rules, st.RulesHeld, st.Problems)
		}
	}
}

// waitSnapshots waits until every node has a snapshot on its disk.
func (c *cluster) waitSnapshots() {
	c.t.Helper()
	for id, n := range c.nodes {
		c.poll("a snapshot of "+id, patience, func() error {
			files, err := os.ReadDir(filepath.Join(n.dir, "snapshots"))
			return yes(len(files) > 0, "%v", err)
		})
	}
}

// TestGoBackWhileRulesAreHeld upgrades a cluster of the last release under load, has the present program
// write all that it stores, and goes back under load. No ping is lost or doubled, the two programs agree on
// the digest, and the released one restores the present one's backup.
func TestGoBackWhileRulesAreHeld(t *testing.T) {
	parallel(t)
	old := older(t, heldRelease)
	c := newCluster(t, simOptions(3))
	present, file := c.bin, filepath.Join(c.dir, "held.backup")
	c.bin, c.env = old, append(c.env, holdSetting)
	c.Secure(func(string) []string { return nil })
	c.bin = present
	up := c.While(func() {
		for _, id := range c.alive() {
			c.replace(id, present)
		}
		c.rulesAreHeld()
		c.OK("joe", "kv", "put", "a", "1")
		c.OK("joe", "config", "set", "max_attempts=7")
		c.OK("joe", "client-key", "create", "web")
		c.OK("joe", "tls", "rotate") // each node writes a snapshot under the new secret
		c.waitSnapshots()
		c.OK("mike", "snapshot", "save", file)
		c.OK("joe", "kv", "put", "a", "2") // the log goes on above the snapshots
	})
	c.bin = old
	down := c.While(func() { c.replace("robert", old) })
	c.SameDigests()
	c.While(func() {
		c.replace("mike", old)
		c.replace("joe", old)
	})
	c.Unharmed()
	c.Emptied()
	c.SameDigests()
	c.keyIs("a", "2")
	t.Logf("longest silence: %s on the way up, %s on the way back", up.worst, down.worst)

	c.OK("joe", "snapshot", "restore", "--yes", file)
	c.keyIs("a", "1")
	c.SameDigests()
}

// TestNoWayBackAfterFinalize: a new cluster with held rules admits the last release. Its rules rise by the
// command, once all nodes are upgraded, and then that release refuses the directory and a new backup.
func TestNoWayBackAfterFinalize(t *testing.T) {
	parallel(t)
	old := older(t, heldRelease)
	c := newCluster(t, simOptions(1))
	present, before, after := c.bin, filepath.Join(c.dir, "before.backup"), filepath.Join(c.dir, "after.backup")
	c.Start("joe", "--bootstrap", "--hold-rules", "6") // one node's setting is enough
	c.Start("mike")
	c.bin = old
	c.Start("robert")
	c.bin = present
	c.Join("mike", "joe")
	c.Join("robert", "joe")
	c.WaitReady()
	c.refused("mike", 1, []string{"supports only data format (rules version) 6", "upgrade all nodes"}, "upgrade", "finalize")
	c.replace("robert", present)
	c.rulesAreHeld()
	if st := c.status(); st.Health != "ok" {
		t.Errorf("health %s: %+v", st.Health, st.Problems)
	}
	c.OK("joe", "snapshot", "save", before)

	c.While(func() { c.OK(c.follower(), "upgrade", "finalize") })
	c.Unharmed()
	c.poll("the setting is reported as outdated", 10*time.Second, func() error {
		return yes(strings.Contains(c.problem("mike", "rules_not_held").Message, "joe"), "%+v", c.status().Problems)
	})
	if st, _ := c.Status("mike"); st.Rules != fsm.KnownRules || st.RulesHeld {
		t.Errorf("rules %d, held: %v", st.Rules, st.RulesHeld)
	}
	c.wants("a second finalize", 0, 0, c.OK("mike", "upgrade", "finalize"), "already")
	c.OK("mike", "snapshot", "save", after)

	c.Term("robert")
	c.bin = old
	if code, log := c.exits(c.nodes["robert"]); code == 0 || !refusesAsOlder(log) {
		t.Errorf("the last release on the directory: exit code %d: %s", code, log)
	}
	c.OK("joe", "snapshot", "inspect", before)
	c.refused("joe", 2, []string{"older version"}, "snapshot", "inspect", after)

	c.bin = present
	c.Start("anna", "--bootstrap", "--hold-rules", "6")
	c.OK("anna", "wait", "--for", "nodes=1")
	c.refused("anna", 1, []string{"--hold-rules", "finalize"}, "snapshot", "restore", "--yes", after)
}
